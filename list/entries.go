package list

import (
	"fmt"
	"slices"

	"paxos/protocol"
)

// Chunk contains protocol.ChunkEntries consecutive entries, from index Number*ChunkEntries
// on. Raw is their block, encoded as in protocol.Run, and is never modified.
type Chunk struct {
	Number uint64
	Raw    []byte
}

// Closed is a chunk as the State holds it: in the values in which it was decided.
type Closed struct {
	Number  uint64
	Entries []protocol.Extract
}

// MaxRawChunk is the maximum length of a chunk's block, in bytes: every
// payload has its maximum length, which takes 3 more bytes to encode.
const MaxRawChunk = protocol.ChunkEntries * (3 + protocol.MaxPayload)

// entries holds the entries in memory: the closed chunks from number first on, then the tail.
// Slices are never reordered in place, so that a View stays valid while the list grows.
type entries struct {
	first  uint64   // number of the oldest chunk in memory, or of the tail if there is none
	chunks []Closed // not checkpointed
	taken  int      // number of chunks that were taken
	tail   []protocol.Extract
	count  int    // entries in tail, less than ChunkEntries
	copies []byte // of blocks; may have space for more
}

const (
	// shortEntries is the size below which a block is copied,
	// in bytes. A longer one keeps its datagram in memory.
	shortEntries = 4 << 10
	maxCopies    = 64 << 10 // maximum size of a buffer for copies, in bytes
)

// append appends the entries of an extract, whose block must have
// been checked. With keep, it refers to the value and copies only
// short blocks, so that these do not keep entire datagrams in memory.
func (t *entries) append(x protocol.Extract, keep bool) {
	if !keep || len(x.Block) < shortEntries {
		x.Block = t.copyBlock(x.Block)
	}
	for room := protocol.ChunkEntries - t.count; x.Count >= room; room = protocol.ChunkEntries {
		rest, err := protocol.SkipPayloads(x.Block, room)
		if err != nil {
			panic(fmt.Sprintf("list: only checked runs are applied: %v", err))
		}
		n := len(x.Block) - len(rest)
		t.tail = append(t.tail, protocol.Extract{Instance: x.Instance, Offset: x.Offset, Count: room, Block: x.Block[:n:n]})
		t.chunks = append(t.chunks, Closed{Number: t.first + uint64(len(t.chunks)), Entries: t.tail})
		t.tail, t.count = nil, 0
		x.Offset, x.Count, x.Block = x.Offset+n, x.Count-room, rest
	}
	if x.Count > 0 {
		t.tail = append(t.tail, x)
		t.count += x.Count
	}
}

// copyBlock returns a copy of a block, in a buffer that it may share with others.
func (t *entries) copyBlock(block []byte) []byte {
	if cap(t.copies)-len(t.copies) < len(block) {
		t.copies = make([]byte, 0, max(min(2*cap(t.copies), maxCopies), len(block)))
	}
	start := len(t.copies)
	t.copies = append(t.copies, block...)
	return t.copies[start:len(t.copies):len(t.copies)]
}

// TakeClosed returns the chunks that were closed since the last call, in order. They
// remain readable through the State until Checkpointed. The caller must not modify them.
func (s *State) TakeClosed() (chunks []Chunk) {
	for _, c := range s.TakeEntries() {
		chunks = append(chunks, Chunk{Number: c.Number, Raw: c.Raw(nil)})
	}
	return chunks
}

// TakeEntries is TakeClosed without copying.
func (s *State) TakeEntries() []Closed {
	t := &s.entries
	closed := t.chunks[t.taken:len(t.chunks):len(t.chunks)]
	t.taken = len(t.chunks)
	return closed
}

// Raw appends the chunk's block to dst.
func (c *Closed) Raw(dst []byte) []byte {
	return protocol.JoinExtracts(slices.Grow(dst, protocol.ExtractBytes(c.Entries)), c.Entries)
}

// Checkpointed records that all chunks with numbers below chunks are durable
// elsewhere, and drops them from memory. They need not have been taken: a
// peer's checkpoint that the log has overtaken while it was written may contain chunks
// that were also closed here. It panics if one of the chunks is not closed.
func (s *State) Checkpointed(chunks uint64) {
	t := &s.entries
	if s.options.SessionsOnly || chunks <= t.first {
		return
	}
	n := chunks - t.first
	if n > uint64(len(t.chunks)) {
		panic(fmt.Sprintf("list: only closed chunks are checkpointed: %d, of %d closed from %d on", chunks, len(t.chunks), t.first))
	}
	t.chunks = slices.Clone(t.chunks[n:]) // not in place: views may use the old slice
	t.first, t.taken = chunks, max(t.taken-int(n), 0)
}
