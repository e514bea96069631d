// Package stream carries datagrams between list servers over TCP, using the HTTP port of
// each server.
//
// Start with New. SetPeers sets the other servers, initially and after each change of the
// membership. The HTTP server passes requests for DefaultPath to Handler.
//
//   - options.go: options and timeouts;
//   - peers.go, run.go, connect.go, dialback.go: establishing connections;
//   - send.go, batch.go, peer.go, link.go: sending to a peer;
//   - accept.go: accepting connections;
//   - receive.go, incoming.go, socket.go, relay.go: receiving from a peer;
//   - frame.go: encoding of frames.
//
// # Wire protocol
//
// Each server connects to every other one and sends only on that connection. It receives on the
// connections that the others made. So there are two connections between two servers, and
// simultaneous dials do not conflict. A new connection from a server replaces its previous one.
//
// The upgrade request is as follows, with the additional headers of Options.AddHeader. IDs are
// decimal, the cluster has 16 hexadecimal digits:
//
//	GET /peer HTTP/1.1
//	Host: address of the peer
//	Connection: Upgrade
//	Upgrade: paxos-peer/1
//	Paxos-Cluster: 00000000000000c1
//	Paxos-Sender: 2
//	Paxos-Receiver: 1
//
// The response is 101. After it, the connection carries frames, from the requesting server only.
// The sender must wait for the response. Any other status is a refusal, with an error in JSON:
//
//	400 bad_request         a malformed id, a body
//	401 unauthorized        refused by the Authorize of package engine, for its token
//	403 forbidden           refused by Authorize
//	403 other_cluster       the server belongs to another cluster
//	403 other_server        the connection is for another server; the header may be missing
//	403 own_id              the sender has the server's own id
//	403 unknown_peer        the sender is not in SetPeers: not a member yet, or not any more
//	405 method_not_allowed  not GET
//	426 upgrade_required    no upgrade requested, or another version
//	500 wrapped_writer      a middleware hides the connection
//	503 stopping            the server is being stopped
//	505 http_version        not HTTP/1.1
//
// A frame, little-endian, with offset and size in bytes:
//
//	0   3  length n of the datagram, 1 to 65,507
//	3   1  group, 0 to 3
//	4   n  the datagram, with a checksum of its own (see package protocol)
//
// A frame outside these limits closes the connection before anything is allocated for it. It is
// counted (Oversized, ReceiveErrors) and logged, at most once a second. A version with other
// frames must use another Upgrade token.
//
// # Sending
//
// Send writes directly to each peer's socket without blocking, with all datagrams of a call for
// that peer in one write. Data that the kernel does not accept is copied, once for all peers, to
// the peers' queues, which a goroutine for each peer writes with writev. With TLS, all data goes
// through the queues. So a slow peer does not delay the others. Datagrams are lost if the queue
// is full, if the peer is not connected, or if its connection closes while they are queued. Paxos
// repeats the important ones, and outdated ones would only cost time.
//
// A connection is closed when the peer closes it, accepts less than 256 KiB in 5 s, or
// acknowledges nothing for 2 s (in a partition, where TCP would retransmit at increasing
// intervals for minutes). Both times are at least eight round trips, as measured
// while connecting. A connection that lasted for 1 s is dialled again at once. Otherwise
// the interval between two attempts starts at 50 ms and doubles up to 1 s, less a random part of
// up to one half. If the peer connects to this server, as after a restart, it is dialled at once.
//
// # Stale names
//
// With Options.DialBack, the upgrade request has one more header. It has
// the sender's address as a member, its end of this connection, and its listener:
//
//	Paxos-Dial-Back: n2:5000 10.0.0.7:41230 10.0.0.7:5000
//
// While such a connection is open, its receiver dials that listener after each failed attempt by name, and adds
// "Paxos-Dialled-Back: 1" to the request. The certificate and the upgrade are checked as usual. The peer refuses
// unless it has accepted a member's connection by name in the last 30 s, so a copy of a store stays cut off.
//
// # Receiving
//
// Receive polls plain TCP connections in the calling goroutine and, unless the node is idle, blocks its thread, for the reasons
// given in package multicast. They are removed from Go's network poller. Other connections (TLS, or
// in memory) are read by separate goroutines. Without a plain TCP connection, Receive blocks only its
// goroutine, as testing/synctest requires. TCP limits peers that send faster than this server receives.
//
// An HTTP server should pass its connections without a wrapper. A wrapper that leaves the data
// unchanged may have a method NetConn that returns the underlying *net.TCPConn.
//
// Reading and writing in the calling goroutine halves the round trip of small datagrams, compared
// with a goroutine for each connection (BenchmarkPingPong).
//
// As with package multicast, a caller that has passed work to another goroutine, such as a
// result to an HTTP handler, must call runtime.Gosched before Receive. Otherwise that goroutine
// waits until another thread finds it.
package stream
