// Package transport defines the network interface of the runtime. It sends datagrams to a
// group, waits for datagrams, and reports their maximum size and how many may be in flight.
// There are five implementations:
//
//   - multicast: UDP multicast between processes;
//   - unicast: UDP to the address of each process, for networks without multicast;
//   - stream: TCP between list servers, which also reports closed connections;
//   - shared: one stream transport for many nodes in a process, which can sleep;
//   - memory: an in-process network for tests, with loss, duplicates, reordering and
//     partitions determined by a seed.
//
// Package sealed wraps any of them and authenticates datagrams.
//
// All implementations follow these rules:
//
//   - A transport carries opaque bytes. It does not decode, filter, acknowledge or repeat them.
//     The receiver validates the content of a datagram (rule 11).
//   - A datagram may be lost, duplicated, delayed or reordered, but is never altered or
//     truncated. Loss is normal, so Send returns no error and only counts it.
//   - Memory is bounded (rule 8): datagrams that do not fit into a queue are lost.
//   - A member does not receive the datagrams that it sends to a group. All other members of the
//     group do, including those on the same host or in the same process.
//
// Receive may be called from one goroutine and Send from another one. Wake, Stats and
// Close are safe for concurrent use.
//
// A [PortChecker] detects the end of a leader's process on a network without connections.
//
// A dead leader and a paused one are equally silent, so a timeout that tolerates a pause delays
// each fail-over by as much. Their hosts differ: a datagram to a closed UDP port is answered with
// ICMP "port unreachable", and one to the open port of a paused process is not answered. When a
// heartbeat is late, a [PortChecker] therefore sends an empty datagram, a probe, to the address that
// the leader's heartbeats came from.
//
// A firewall may give the same answer for an open port. So the first heartbeat of a ballot is
// followed by a probe, too. The check begins with the second heartbeat. If a heartbeat arrives after
// a probe has failed, that ballot is not checked again.
//
// The result affects only liveness, like the end of a TCP connection: it shortens the wait before a
// pre-vote. If a probe or its answer is lost, or the leader's host has reached its limit of ICMP
// messages, the election timeout applies.
package transport
