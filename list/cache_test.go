package list

import (
	"errors"
	"testing"

	"paxos/protocol"
)

// The cache keeps the most recently used chunks up to its limit, and always at least one.
func TestChunksAreKeptUpToALimit(t *testing.T) {
	const size = protocol.ChunkEntries // of empty entries
	reads := 0
	c := NewChunkCache(func(n uint64) ([]byte, error) {
		if reads++; n >= 10 {
			return nil, errors.New("no such chunk")
		}
		return EncodeChunk(nil, make([]byte, size)), nil
	}, 3*size+size/2)
	read := func(n uint64, fresh bool) {
		t.Helper()
		before := reads
		if _, err := c.block(n); err != nil {
			t.Fatal(err)
		}
		if got := reads > before; got != fresh {
			t.Errorf("chunk %d was read from the source: %v", n, got)
		}
	}
	for n := uint64(5); n < 8; n++ {
		read(n, true)
	}
	read(5, false)
	read(8, true) // replaces 6
	read(5, false)
	read(7, false)
	read(6, true)
	if c.bytes > c.limit || len(c.byNum) != c.recent.Len() {
		t.Errorf("%d bytes, %d and %d chunks", c.bytes, len(c.byNum), c.recent.Len())
	}
	c.limit = 1
	read(9, true)
	read(9, false)
	if c.recent.Len() != 1 {
		t.Errorf("%d chunks are kept", c.recent.Len())
	}
	if _, err := c.block(99); err == nil {
		t.Error("chunk 99 was found")
	}
}
