// Package unicast carries datagrams over UDP between processes on networks that drop multicast, such
// as most clouds, container networks and VPNs.
//
// Start with Open. The proposers and acceptors have configured addresses, and other processes may
// have one. A datagram to a group is sent once to each process that joins the group, so a sender
// needs as many times the bandwidth as there are receivers. A datagram for one process
// (Datagram.Only) is sent only there.
//
//   - transport.go: opening, sending and closing;
//   - routes.go: which processes get a datagram;
//   - lanes.go: further sockets, so that hosts that are off do not hold up the others;
//   - receive.go: receiving.
//
// # Processes without a configured address
//
// Clients, and usually learners, use a free port. The others learn the address from their datagrams
// and forget it when they fall silent. This also works through a NAT. The transport does not decode
// datagrams, so the runtime calls Heard for each valid message: with a key (package sealed), only
// processes that have it can register an address. If all configured addresses are on loopback,
// each process binds only a loopback address, so other hosts cannot reach it.
//
// # Datagrams
//
// The first byte is the group, followed by the payload. One socket sends and receives, so that the
// answer to a datagram can go to its source. Unlike package multicast, this package uses Go's network
// poller, which also waits for that socket on behalf of Send. Stats does not count overflows of the
// receive buffer.
package unicast
