// Package multicast carries datagrams over IPv4 UDP multicast.
//
// Start with Open. It creates a receive socket for each joined group, bound to the group's
// address and port, and one socket that sends to all groups.
//
//   - options.go: options and their validation;
//   - interfaces.go: selection of the network interface; rejoin.go: one that is created again;
//   - sockets.go: sockets and their options;
//   - size.go: the maximum size of a datagram and the number that fits into a receive buffer;
//   - transport.go, receive.go, batch.go: sending and receiving;
//   - echo_linux.go: a filter for the sender's own datagrams; echo.go: how it is counted;
//   - *_other.go: what replaces the calls of Linux on macOS and FreeBSD.
//
// # Receiving
//
// Receive reads its sockets with recvmmsg in the calling goroutine. If there is no data, it
// blocks its thread in poll(2). A busy node avoids Go's network poller, which takes more than twice
// as long for a round trip: the poller wakes a thread that looks for a goroutine, which then wakes
// others, while poll(2) wakes only the waiting thread. ReadBatch of x/net/ipv4 also allocates the
// sender's address of every datagram, whereas Receive allocates only the returned data. Sending
// has neither problem and uses WriteBatch. Only an idle node waits in the network poller, which
// then takes less CPU time: see system.Waker.
//
// The disadvantage is that a goroutine made runnable just before its thread blocks waits until
// another thread finds it. A receiver that passes datagrams to a second goroutine must therefore
// call runtime.Gosched before the next Receive. It is best to process datagrams in the goroutine
// that receives them, and to signal all other events to it with Wake.
//
// # Interfaces
//
// Groups are joined, and datagrams sent, on one interface, selected by its index. So "lo" works
// although it lacks the MULTICAST flag, even in a new network namespace with no other interface.
// Datagrams are looped back, so that other transports on the sender's host, and in the same
// process, receive them. Each member receives a datagram once, including on lo.
// On lo, no socket of a transport accepts anything from another host.
//
// # Own datagrams
//
// A leader sends its Accepts to a group that it has joined. Receiving them would cost a
// wake-up and a copy for each. IP_MULTICAST_LOOP does not help, because it disables the
// loopback for all processes on the host. So each receive socket has a classic BPF
// filter, which needs no privileges, and the kernel drops the datagrams sent from this
// transport's own port on this host.
//
// The kernel counts these datagrams as drops of the socket, and tools such as
// ss and /proc/net/udp show them. Stats subtracts them: Overflowed counts only
// datagrams of other senders.
//
// On other systems than Linux, Receive drops own datagrams by their source address, and Overflowed is 0.
//
// This package does not authenticate (see package sealed) or encrypt datagrams. A TTL of 1
// keeps them on the local network.
package multicast
