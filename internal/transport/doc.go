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
package transport
