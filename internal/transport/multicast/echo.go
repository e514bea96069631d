//go:build unix

package multicast

import "net"

// The kernel's drop counter includes datagrams dropped by the filter. So the datagrams sent to
// each group are counted and subtracted.

// cancelEcho subtracts a datagram that was counted, but not sent.
func (t *Transport) cancelEcho(to net.Addr) {
	for g := range t.addrs {
		if t.addrs[g] == to {
			t.echoes[g].Add(^uint64(0))
		}
	}
}

// overflows returns the number of datagrams of other senders lost because the receive buffer was
// full. It never decreases. An echo in flight may hide an overflow temporarily, and an echo lost
// in the network permanently. The caller holds closing.
func (t *Transport) overflows() uint64 {
	total := uint64(0)
	for i, fd := range t.sockets {
		group := t.groups[i]
		drops, known := dropped(fd) // read before echoes: a datagram sent in between must not count as lost
		if !known {
			continue
		}
		t.overflowed[group] = overflowsNow(t.overflowed[group], drops, t.echoes[group].Load())
		total += t.overflowed[group]
	}
	return total
}

// overflowsNow returns the updated number of overflows. The kernel's drop counter has only 32
// bits, so the function uses differences.
func overflowsNow(seen uint64, drops uint32, echoes uint64) uint64 {
	more := int32(drops - uint32(echoes) - uint32(seen))
	return seen + uint64(max(0, more))
}
