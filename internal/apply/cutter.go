package apply

import "math"

// cutter finds the ends of the pieces of an image. They depend on the 64 bytes before them, not on
// their offsets (content-defined chunking). So a change of the state changes only the pieces around
// it, even if it moves all later bytes, and a node with an older image need not fetch the others.
type cutter struct {
	most int // maximum size of a piece, in bytes; the minimum is a quarter of it
	size int // of the current piece
	hash uint64
}

// byteHashes has an arbitrary number for each byte. Nodes with other numbers would share no pieces.
var byteHashes = func() (hashes [256]uint64) {
	for b := range hashes {
		h := uint64(b+1) * goldenRatio
		h = (h ^ h>>32) * goldenRatio
		hashes[b] = h ^ h>>32
	}
	return hashes
}()

// next returns how many bytes of p belong to the current piece, and whether it ends with them.
func (c *cutter) next(p []byte) (n int, ends bool) {
	least := c.most / 4
	rare := math.MaxUint64 / uint64(least+1)
	for n < len(p) && !ends {
		c.hash = c.hash<<1 + byteHashes[p[n]]
		n, c.size = n+1, c.size+1
		ends = c.size >= least && c.hash < rare || c.size == c.most
	}
	if ends {
		c.size = 0
	}
	return n, ends
}
