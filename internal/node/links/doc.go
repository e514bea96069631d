// Package links watches the links between a list server and its peers. It has no clock or goroutine.
//
// A connection loses nothing when it is slow: it queues. A copy of a late message would wait in front of
// those that follow, which become late too, until the link carries mostly copies. So a server sends a
// request again only if it knows of a loss, and this package finds the losses.
//
// Each protocol.LinkReport states how many bytes were sent before it. If fewer have arrived, the others
// are lost, wherever that happened: in a full queue, without a connection, or with one that ended. The
// receiver's reports inform the sender. They also count the requests that arrived and were refused.
//
// Invariant: a loss is passed on only when the peer has echoed a report that was sent after the loss was
// noticed. The link then works in both directions, and the copies for earlier losses have left its queue.
//
// The echoes also measure the round trip, including all queues and the peer's event loop.
//
// A [Table] does this measuring, with a [Link] for each peer. A [Monitor] acts on the results:
//
//   - monitor.go: has the cores repeat lost requests, and reports those that they have refused;
//   - majority.go: finds the nearest majority, and keeps Accepts from the members that cannot take them;
//   - backlog.go: determines whether this server is such a member;
//   - freshness.go: determines how old this server's list may be;
//   - gauge.go: measures whether the leader limps.
package links
