// Package client is the core of a client: it opens a session, numbers its commands, sends them in
// runs, and retransmits what is not acknowledged. It is a pure state machine: events and the time
// are passed to its methods, and messages to send are added to a [protocol.Output].
//
// # Exactly once, in order
//
// The client requests a session with a random nonce (Open); the list numbers the sessions it
// opens and answers with the id. Each command has a number within its session, without gaps. The
// list applies a command only if its number is exactly the last one plus 1. So each command takes
// effect once, in the order in which it was offered, however often a run is sent and whichever
// parts of it were applied before. (This is the client protocol of van Renesse and Altinbuken,
// "Paxos Made Moderately Complex", 2015, section 2, with the duplicate check made part of the
// replicated state.)
//
// # Evicted sessions
//
// The list keeps a bounded number of sessions. So after a pause, a client without [Config.Reliable]
// repeats its Open before it sends. The list makes the session the last to be evicted, or opens a
// new one, in which the numbers begin at 1 again. The invariant is that a command is only ever sent
// with one session and number, and only after all commands of earlier sessions were acknowledged.
//
// That does not depend on a fresh answer. A late one, as from a deposed leader, can at worst make
// the client send in an evicted session. A client with commands in flight in such a session is
// informed and stops with [ErrExpired]: it is unknown which of them were applied.
//
// # Retransmission
//
// Without [Config.Reliable], the window follows what the link delivers (rtt.Path), so a slow link is not flooded.
//
// An Ack covers all commands up to its number. If the oldest run is not acknowledged in time (a
// smoothed round trip, at least 8 ms), it is sent again, followed by all other late runs
// in bursts. Consecutive small runs are contiguous in memory and are sent as one. After several
// timeouts there is probably no leader: the client then sends one datagram at a time, at
// increasing intervals, until the next leader answers or sends a Heartbeat. Either ends the back-off.
// If a Ping shows that the runs wait in a queue, the timeout grows and the window shrinks; see probe.go.
//
// With [Config.Reliable], a late run is queued, not lost. All runs are sent again after
// [Client.NewLeader], and as a last resort if no Ack has arrived for 2 s.
//
// # Usage
//
// For each batch of events, call Step for every received message, Tick if the Deadline has passed,
// Offer until it returns false, and Flush once. Payloads are copied once, into a ring buffer that
// is allocated for the first one; further commands and runs allocate nothing. Messages in the
// Output alias that buffer: encode them before the next batch.
package client
