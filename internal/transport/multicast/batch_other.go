//go:build unix && (!linux || nolinux)

package multicast

import (
	"net"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// batch holds the buffers for recvfrom. Each buffer has one byte more than
// MaxDatagram, to detect larger datagrams.
type batch struct {
	lengths [batchDatagrams]int
	sources [batchDatagrams]netip.AddrPort
	slots   [batchDatagrams][MaxDatagram + 1]byte
	port    int              // of this transport's own datagrams
	own     map[[4]byte]bool // source addresses of own datagrams so far
}

func newBatch() *batch { return &batch{own: make(map[[4]byte]bool)} }

// read reads up to a batch of datagrams from the socket without waiting, and drops those that this
// transport sent. It returns EAGAIN if there are none.
func (b *batch) read(fd int) (int, error) {
	n := 0
	for range batchDatagrams {
		length, from, err := unix.Recvfrom(fd, b.slots[n][:], unix.MSG_DONTWAIT)
		if err != nil && n == 0 {
			return 0, err
		}
		if err != nil {
			break // the next read returns the error again
		}
		if sender, ok := from.(*unix.SockaddrInet4); ok && !b.isEcho(sender) {
			b.lengths[n], b.sources[n] = length, netip.AddrPortFrom(netip.AddrFrom4(sender.Addr), uint16(sender.Port))
			n++
		}
	}
	return n, nil
}

// payload returns datagram i of the last read, and reports whether it is complete.
func (b *batch) payload(i int) ([]byte, bool) {
	n := b.lengths[i]
	return b.slots[i][:min(n, MaxDatagram)], n <= MaxDatagram
}

// source returns the sender's address of datagram i of the last read.
func (b *batch) source(i int) netip.AddrPort { return b.sources[i] }

// dropEcho makes read drop the datagrams sent from port on this host.
func (b *batch) dropEcho(_ int, _ *net.Interface, port int) error {
	b.port = port
	return nil
}

// isEcho reports whether a datagram comes from this transport: from its port, and from an address of
// this host, which may have changed since the last datagram.
func (b *batch) isEcho(sender *unix.SockaddrInet4) bool {
	if sender.Port != b.port {
		return false
	}
	if !b.own[sender.Addr] && isLocal(sender.Addr) {
		b.own[sender.Addr] = true
	}
	return b.own[sender.Addr]
}

func isLocal(address [4]byte) bool {
	ip := net.IP(address[:])
	if ip.IsUnspecified() { // an interface without an address
		return true
	}
	all, _ := net.InterfaceAddrs() // on error, the datagram is returned
	return slices.ContainsFunc(all, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

// dropped returns false: this system does not report how many datagrams it dropped at a socket.
func dropped(int) (uint32, bool) { return 0, false }
