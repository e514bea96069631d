package section

import (
	"encoding/binary"
	"iter"

	"paxos/protocol"
)

// Start is the offset of the first section, or of the zstd frame, in an encoded chunk.
const Start = 9

// RawBytes returns the length of the uncompressed block that the header of an
// encoded chunk declares, or false if the header, of Start bytes, is incomplete.
func RawBytes(encoded []byte) (uint32, bool) {
	const lengthAt = 4 // after the block's checksum
	if len(encoded) < Start {
		return 0, false
	}
	return binary.LittleEndian.Uint32(encoded[lengthAt:]), true
}

// Place names an entry of the list.
type Place struct {
	Chunk uint64
	// Skip is the number of entries before it in the chunk. With Values, fragments of large values do not count.
	Skip   int
	Values bool
	// Ahead is the number of entries after it that the reader expects to need.
	Ahead int
}

// Section is a run of entries in a chunk.
type Section struct {
	EntriesBefore int // in the chunk
	ValuesBefore  int // the same without fragments
	Entries       int
	Block         []byte // encoded as in protocol.Run
}

// Source is implemented by a list.ChunkSource that can read a chunk in sections.
type Source interface {
	// Sections calls use with the section that has an entry, and reports whether it did. If not, the caller
	// reads the whole chunk (invariant 2). While use returns true, it may pass the following
	// sections too. A section's block is valid only during the call of use.
	Sections(at Place, use func(Section) (more bool)) bool
}

// A section ends with the entry with which it reaches its chunk's target size. The target is that of
// targetEntries entries, so that long entries can be compressed against their neighbors, but within these limits, in bytes.
const (
	leastTarget   = 16 << 10
	mostTarget    = maxBytes - protocol.MaxPayload - 3
	targetEntries = 8
	// maxBytes is the size of a section at most. The compressor writes that much as one block.
	maxBytes = 64 << 10
)

// targetOf returns the target size for the sections of a chunk of so many bytes.
func targetOf(chunkBytes int) int {
	return min(max(chunkBytes/protocol.ChunkEntries*targetEntries, leastTarget), mostTarget)
}

// run is a part of a block that consists of whole entries.
type run struct {
	block           []byte
	entries, values int
}

// firstRun returns the shortest run at the start of a block that has at least
// target bytes, or else all of it. ok is false if the block is malformed.
func firstRun(block []byte, target int) (r run, ok bool) {
	rest := block
	for len(rest) > 0 && len(block)-len(rest) < target {
		r.entries++
		if !protocol.StartsWithFragment(rest) {
			r.values++
		}
		var err error
		if _, rest, err = protocol.NextPayload(rest); err != nil {
			return run{}, false
		}
	}
	r.block = block[:len(block)-len(rest)]
	return r, true
}

// cut iterates over the sections of a chunk's block. It ends early if the block is malformed.
func cut(raw []byte) iter.Seq[run] {
	target := targetOf(len(raw))
	return func(yield func(run) bool) {
		for rest := raw; len(rest) > 0; {
			r, ok := firstRun(rest, target)
			if !ok || !yield(r) {
				return
			}
			rest = rest[len(r.block):]
		}
	}
}
