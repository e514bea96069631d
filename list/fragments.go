package list

import (
	"cmp"
	"encoding/binary"
	"slices"

	"paxos/protocol"
)

// fragments counts the entries that hold data of large values, so that values can be found
// by their indexes (values.go). It grows by one element for each chunk that has such entries.
// Elements are only appended, or dropped from the front, so a copy stays valid while the list grows.
type fragments struct {
	chunks []fragmentsBefore // of each chunk that has fragments, in ascending order
	total  uint64
	known  uint64 // chunks below this number may have fragments that are only part of the total
	end    uint64 // there are none from this entry on; not stored, and rounded up after a restore
}

type fragmentsBefore struct{ chunk, count uint64 }

// add counts the fragments in a checked block, which begins with entry first.
func (f *fragments) add(first uint64, block []byte) {
	for index := first; len(block) > 0; index++ {
		if protocol.StartsWithFragment(block) {
			if n, chunk := len(f.chunks), index/protocol.ChunkEntries; n == 0 || f.chunks[n-1].chunk != chunk {
				f.chunks = append(f.chunks, fragmentsBefore{chunk, f.total}) // the first one in its chunk
			}
			f.total, f.end = f.total+1, index+1
		}
		_, block, _ = protocol.NextPayload(block)
	}
}

// dropBelow forgets where the fragments below a chunk are.
func (f *fragments) dropBelow(chunk uint64) {
	for len(f.chunks) > 0 && f.chunks[0].chunk < chunk {
		f.known, f.chunks = f.chunks[0].chunk+1, f.chunks[1:]
	}
}

// before returns the number of fragments before a chunk, which must not be below known.
func (f *fragments) before(chunk uint64) uint64 { return f.beforeElement(f.elementsBefore(chunk)) }

// elementsBefore returns how many of the chunks that have fragments are before a chunk.
func (f *fragments) elementsBefore(chunk uint64) int {
	i, _ := slices.BinarySearchFunc(f.chunks, chunk, func(b fragmentsBefore, chunk uint64) int { return cmp.Compare(b.chunk, chunk) })
	return i
}

// upTo returns the fragments of the list that ends before a chunk, which must not be below known.
func (f *fragments) upTo(chunk uint64) fragments {
	i := f.elementsBefore(chunk)
	return fragments{chunks: f.chunks[:i], total: f.beforeElement(i), known: f.known, end: min(f.end, chunk*protocol.ChunkEntries)}
}

// beforeElement returns the number of fragments in the first i chunks that have any.
func (f *fragments) beforeElement(i int) uint64 {
	if i == len(f.chunks) {
		return f.total
	}
	return f.chunks[i].count
}

// appendTo appends the counts in the format of a head.
func (f *fragments) appendTo(b []byte) []byte {
	next := uint64(0)
	for i, c := range f.chunks {
		b = binary.AppendUvarint(b, c.chunk-next)
		b = binary.AppendUvarint(b, f.beforeElement(i+1)-c.count)
		next = c.chunk + 1
	}
	return b
}

// fragments decodes and verifies what appendTo wrote, and adds it to f. It is the rest of the head.
func (d *decoder) fragments(length uint64, f fragments) fragments {
	for next := uint64(0); d.err == nil && len(d.rest) > 0; {
		chunk, count := d.addDelta(next, d.uvarint()), d.uvarint()
		if chunk > length/protocol.ChunkEntries || count == 0 || count > min(protocol.ChunkEntries, length-chunk*protocol.ChunkEntries) {
			d.fail("%d fragments in chunk %d of a list of %d entries", count, chunk, length)
		}
		next = chunk + 1
		f.chunks = append(f.chunks, fragmentsBefore{chunk, f.total})
		f.total, f.end = f.total+count, min(next*protocol.ChunkEntries, length)
	}
	return f
}
