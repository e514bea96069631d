package list

import (
	"fmt"
	"iter"
	"slices"

	"paxos/internal/core/section"
	"paxos/protocol"
)

// View is the list at the time of the call to State.View. It never changes, and any goroutine
// may read it while the State continues. It keeps its chunks in memory, so do not retain it.
type View struct {
	length uint64
	first  uint64 // number of the oldest chunk in memory
	chunks []Closed
	tail   []protocol.Extract

	fragments fragments
	front     Front

	expected uint64 // see Expecting; 0: unknown
}

// ChunkSource provides the chunks that are no longer in memory.
type ChunkSource interface {
	// Chunk returns chunk number n as encoded by EncodeChunk, or nil if it was dropped.
	// The bytes must not change until the next call.
	Chunk(n uint64) ([]byte, error)
}

// View returns the current list without copying any
// entries. It is empty if the State keeps only sessions.
func (s *State) View() View {
	if s.options.SessionsOnly {
		return View{}
	}
	v := s.shape()
	v.first, v.chunks, v.tail = s.entries.first, s.entries.chunks, s.entries.tail
	return v
}

// shape returns a View without entries, which can only convert indexes.
func (s *State) shape() View { return View{length: s.length, fragments: s.fragments, front: s.front} }

// Expecting returns a View for a reader that will stop after about so many entries. Its
// reads load less ahead of what they pass on. Their results are the same.
func (v View) Expecting(entries uint64) View {
	v.expected = entries
	return v
}

// Length returns the total number of entries, including those that are not in memory.
func (v View) Length() uint64 { return v.length }

// InMemory returns the index of the first entry that the View
// itself contains. Earlier ones come from a ChunkSource.
func (v View) InMemory() uint64 { return v.first * protocol.ChunkEntries }

// Stored returns the View of the list up to InMemory. It has no entries itself, so a reader that
// waits for the disk can keep it, while the list grows. It is empty if all of that part is trimmed.
func (v View) Stored() View {
	if v.first <= max(v.front.Floor, v.fragments.known) {
		return View{}
	}
	return View{length: v.InMemory(), first: v.first, fragments: v.fragments.upTo(v.first), front: v.front}
}

// Read calls each for the entries from index from on, in order and with at most one chunk at
// a time: count payloads from index first on, in a block that is valid only during the call
// and must not be modified. Appending to the block, or to one of its payloads, makes a copy.
// Entries that are not in memory are read from older, in sections or chunk by chunk, so that memory use does
// not grow with the list. Read stops at the first error of each or older, and returns it.
// It returns ErrTrimmed for a chunk below Front.Floor, or one that older has dropped since.
func (v View) Read(from uint64, older ChunkSource, each func(first uint64, count int, block []byte) error) error {
	if from/protocol.ChunkEntries < v.front.Floor {
		return fmt.Errorf("entry %d: %w", from, ErrTrimmed)
	}
	var raw []byte
	start := from
	// pass calls each for the entries from index from on, in a block of count entries that begins at index first.
	pass := func(first uint64, count int, block []byte) error {
		end := first + uint64(count)
		if from >= end {
			return nil
		}
		block, err := protocol.SkipPayloads(block, int(from-first))
		if err != nil {
			panic(fmt.Sprintf("list: chunks and sections hold checked blocks: %v", err))
		}
		first, from = from, end
		// The capacity may reach into other entries of the same value, which an append would overwrite.
		return each(first, int(end-first), slices.Clip(block))
	}
	for from < v.length {
		n := from / protocol.ChunkEntries
		first := n * protocol.ChunkEntries
		var err error
		if n >= v.first {
			for _, x := range v.extractsOf(n) {
				if err := pass(first, x.Count, x.Block); err != nil {
					return err
				}
				first += uint64(x.Count)
			}
			continue
		}
		at := section.Place{Chunk: n, Skip: int(from - first), Ahead: protocol.ChunkEntries}
		if passed := from - start; passed < v.expected {
			at.Ahead = int(min(v.expected-passed-1, protocol.ChunkEntries))
		}
		found := readSections(older, at, func(s section.Section) bool {
			err = pass(first+uint64(s.EntriesBefore), s.Entries, s.Block)
			return err == nil
		})
		if !found {
			if raw, err = readChunk(older, n, raw[:0]); err == nil {
				err = pass(first, protocol.ChunkEntries, raw)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// extractsOf returns the entries of chunk n, which is in memory or is the tail.
func (v View) extractsOf(n uint64) []protocol.Extract {
	if n-v.first < uint64(len(v.chunks)) {
		return v.chunks[n-v.first].Entries
	}
	return v.tail
}

// readSections is section.Source.Sections for any ChunkSource.
func readSections(older ChunkSource, at section.Place, use func(section.Section) bool) bool {
	source, ok := older.(section.Source)
	return ok && source.Sections(at, use)
}

// blockCache is a ChunkCache, or a source that embeds one.
type blockCache interface {
	block(n uint64) ([]byte, error)
}

func readChunk(older ChunkSource, n uint64, dst []byte) ([]byte, error) {
	if older == nil {
		return nil, fmt.Errorf("list chunk %d is not in memory, and no source was given", n)
	}
	if cache, ok := older.(blockCache); ok {
		return cache.block(n)
	}
	return decodeFrom(older, n, dst)
}

func decodeFrom(older ChunkSource, n uint64, dst []byte) ([]byte, error) {
	encoded, err := older.Chunk(n)
	if err == nil && encoded == nil {
		err = ErrTrimmed
	}
	if err != nil {
		return nil, fmt.Errorf("get list chunk %d: %w", n, err)
	}
	raw, err := DecodeChunk(dst, encoded)
	if err != nil {
		return nil, fmt.Errorf("list chunk %d: %w", n, err)
	}
	return raw, nil
}

// EncodedChunk appends closed chunk n to dst, as encoded by
// EncodeChunk. The chunk must be one that the View itself contains.
func (v View) EncodedChunk(dst []byte, n uint64) ([]byte, error) {
	if n < v.first || n-v.first >= uint64(len(v.chunks)) {
		return dst, fmt.Errorf("list chunk %d is not among the closed ones in memory, %d to before %d", n, v.first, v.first+uint64(len(v.chunks)))
	}
	return EncodeChunk(dst, v.chunks[n-v.first].Raw(nil)), nil
}

// Entry is an entry of the list.
type Entry struct {
	Index   uint64
	Payload []byte
	Part    bool // it is a part of a large command or value; see package internal/core/large
}

// WithParts iterates over the entries of a block, as passed on
// by Read and Options.OnAppend, with their indexes from first on.
func WithParts(first uint64, block []byte) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for index := first; len(block) > 0; index++ {
			payload, rest, err := protocol.NextPayload(block)
			if err != nil {
				panic(fmt.Sprintf("list: blocks of the list are well-formed: entry %d: %v", index, err))
			}
			if !yield(Entry{index, payload, protocol.StartsWithPart(block)}) {
				return
			}
			block = rest
		}
	}
}

// Entries is WithParts for readers that do not distinguish parts from other entries.
func Entries(first uint64, block []byte) iter.Seq2[uint64, []byte] {
	return func(yield func(uint64, []byte) bool) {
		for e := range WithParts(first, block) {
			if !yield(e.Index, e.Payload) {
				return
			}
		}
	}
}
