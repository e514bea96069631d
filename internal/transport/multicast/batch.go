//go:build unix

package multicast

import (
	"slices"

	"paxos/internal/transport"
	"paxos/protocol"
)

const (
	// batchDatagrams is the maximum number of datagrams that a batch reads at a time.
	batchDatagrams = 32
	// sharedBytes is the maximum size of an allocation shared by small datagrams. It limits the
	// memory that a single retained datagram keeps allocated.
	sharedBytes = 4 << 10
)

// appendCopies appends copies of the first n datagrams of the last read, and returns the number
// of oversized ones, which it skips.
func (b *batch) appendCopies(into []transport.Datagram, group protocol.Group, n int) ([]transport.Datagram, int) {
	oversized := 0
	var shared []byte
	for i := range n {
		data, whole := b.payload(i)
		if !whole {
			oversized++
			continue
		}
		if len(data) > sharedBytes { // unlike make, Clone does not clear the memory first
			into = append(into, transport.Datagram{Group: group, Data: slices.Clip(slices.Clone(data)), From: b.source(i)})
			continue
		}
		if cap(shared)-len(shared) < len(data) {
			shared = make([]byte, 0, b.shareFrom(i, n))
		}
		start := len(shared)
		shared = append(shared, data...)
		// The capacity is limited so that appending to one datagram does not overwrite the next.
		into = append(into, transport.Datagram{Group: group, Data: shared[start:len(shared):len(shared)], From: b.source(i)})
	}
	return into, oversized
}

// shareFrom returns the size of an allocation for datagram i and the following ones, as far as
// they fit into sharedBytes together.
func (b *batch) shareFrom(i, n int) int {
	size := 0
	for j := i; j < n; j++ {
		data, whole := b.payload(j)
		if !whole {
			continue
		}
		if size+len(data) > sharedBytes {
			break
		}
		size += len(data)
	}
	return size
}
