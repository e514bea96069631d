package compare

import (
	"fmt"

	"paxos/protocol"
)

// Chunks computes the checksum of each chunk while its entries are applied. A chunk has none
// if this process did not apply its first entries, because of a restart or a catch-up.
type Chunks struct {
	// Extend extends a CRC-32C by entries of the block that is being added.
	Extend func(sum uint32, entries []byte) uint32

	next  uint64 // index of the entry after the last one
	sum   uint32 // of the entries of its chunk
	whole bool   // sum covers the chunk from its first entry on
	done  []*protocol.Checksum
}

// Add adds entries. It has the parameters of list.Options.OnAppend.
func (c *Chunks) Add(first uint64, count int, block []byte) {
	for count > 0 {
		offset := int(first % protocol.ChunkEntries)
		switch {
		case offset == 0:
			c.sum, c.whole = 0, true
		case first != c.next:
			c.whole = false
		}
		n, rest := min(count, protocol.ChunkEntries-offset), []byte(nil)
		if n < count {
			var err error
			if rest, err = protocol.SkipPayloads(block, n); err != nil {
				panic(fmt.Sprintf("compare: only checked runs are applied: %v", err))
			}
		}
		c.sum = c.Extend(c.sum, block[:len(block)-len(rest)])
		first, count, block = first+uint64(n), count-n, rest
		c.next = first
		if c.whole && first%protocol.ChunkEntries == 0 {
			c.done = append(c.done, &protocol.Checksum{Index: first, Sum: uint64(c.sum)})
		}
	}
}

// Take removes and returns the checksums of the chunks that were completed.
func (c *Chunks) Take() []*protocol.Checksum {
	done := c.done
	c.done = nil
	return done
}
