package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"

	"paxos/internal/base/crc"
	"paxos/list"
	"paxos/protocol"
)

// Entries visits the entries of State.Known from index from on, in order. It reports
// damaged chunks and skips their entries. Trimmed entries are visited if their chunks are still needed,
// unless they are erased (list.Entry.Erased). A payload is valid only during the call of visit.
// If the store changes meanwhile, the errors are those of Chunks.
func (f *Folder) Entries(from uint64, visit func(index uint64, payload []byte) error) error {
	return f.EntriesWithParts(from, func(e list.Entry) error {
		if e.Erased() {
			return nil
		}
		return visit(e.Index, e.Payload)
	})
}

// EntriesWithParts is Entries for callers that distinguish parts of large commands from other entries.
// It also visits erased ones.
func (f *Folder) EntriesWithParts(from uint64, visit func(list.Entry) error) error {
	s := f.State()
	if s.SessionsOnly {
		return nil
	}
	if s.List != nil {
		from = max(from, s.firstChunk()*protocol.ChunkEntries)
	}
	if s.List != nil && from >= s.Saved.ChunkCount*protocol.ChunkEntries {
		return f.entriesInMemory(from, visit)
	}
	var raw []byte
	err := f.Chunks(from/protocol.ChunkEntries, func(c *Chunk) error {
		if c.Ahead {
			return errEnough
		}
		var err error
		if raw, err = c.raw(raw[:0]); err != nil {
			f.reportDatabase(-1, "chunk %d: %v", c.Number, err)
			return nil
		}
		return visitBlock(c.First, raw, from, visit)
	})
	if err != nil {
		return err
	}
	return f.entriesInMemory(from, visit)
}

// firstChunk returns the first chunk that Known needs. Earlier ones may wait to be deleted, and have gaps.
func (s *State) firstChunk() uint64 { return max(s.Known.Front().Floor, s.Images.Kept) }

// keepsList reports whether the store has a readable list with entries.
func (s *State) keepsList() bool { return s.List != nil && !s.SessionsOnly }

// errNoChunk is returned for a chunk that a store does not have, or that is damaged.
var errNoChunk = errors.New("chunk not readable")

// valuesOfChunk returns the selected values in a chunk of State.Known, or in its tail.
func (f *Folder) valuesOfChunk(chunk uint64, selects selection) (values []placed, err error) {
	s := f.State()
	next := chunk * protocol.ChunkEntries
	if !s.keepsList() || chunk < s.firstChunk() || next >= s.Known.Length() {
		return nil, errNoChunk
	}
	end := min(next+protocol.ChunkEntries, s.Known.Length())
	index := s.Known.View().ValuesBefore(chunk)
	err = f.EntriesWithParts(next, func(e list.Entry) error {
		if e.Index != next { // the chunk is damaged or missing
			return errNoChunk
		}
		if !e.Fragment() {
			if !e.Erased() && selects(e) {
				values = append(values, placed{entry: e.Index, index: index, payload: bytes.Clone(e.Payload), part: e.Part})
			}
			index++
		}
		if next++; next == end {
			return errStopped
		}
		return nil
	})
	if next == end {
		return values, nil
	}
	if err = cmp.Or(err, errNoChunk); errors.Is(err, errNoChunk) && len(f.damage) == 0 {
		f.reportDatabase(-1, "chunk %d is missing", chunk)
	}
	return nil, err
}

// entriesInMemory is EntriesWithParts for the entries after the stored chunks, which need no view.
func (f *Folder) entriesInMemory(from uint64, visit func(list.Entry) error) error {
	s := f.State()
	if !s.keepsList() {
		return f.ctx.Err()
	}
	tail := max(from, s.Saved.ChunkCount*protocol.ChunkEntries)
	return s.Known.View().Read(tail, nil, func(first uint64, _ int, block []byte) error {
		return visitBlock(first, block, from, visit)
	})
}

func visitBlock(first uint64, block []byte, from uint64, visit func(list.Entry) error) error {
	for e := range list.WithParts(first, block) {
		if e.Index < from {
			continue
		}
		if err := visit(e); err != nil {
			return err
		}
	}
	return nil
}

// Head describes the head of the checkpoint's list: everything except its chunks.
type Head struct {
	Applied protocol.Instance
	Bytes   uint64
	Sum     string // CRC-32C of the head except its trailing checksum (else constant); "": no head
	Length  uint64 // of the list
	Chunks  uint64 // number of chunks that the head needs
	Tail    uint64 // number of entries in the head

	SessionsOnly bool // without entries, as in a proposer
}

// Head returns a summary of the head. Without a list, all fields are zero.
func (f *Folder) Head() Head {
	s := f.State()
	h := Head{Applied: s.Saved.Applied, Bytes: s.Saved.HeadBytes, Chunks: s.Saved.ChunkCount}
	if head := s.Restored.Head; len(head) >= crc32.Size {
		h.Sum = fmt.Sprintf("%08x", crc.Of(head[:len(head)-crc32.Size]))
	}
	if s.List != nil {
		h.Length, h.SessionsOnly = s.List.Length(), s.SessionsOnly
	}
	if !h.SessionsOnly {
		h.Tail = h.Length % protocol.ChunkEntries
	}
	return h
}

// Sessions visits the sessions of State.Known in the order of their ids.
func (f *Folder) Sessions(visit func(list.SessionInfo) error) error {
	if s := f.State(); s.List != nil {
		return s.Known.EachSession(visit)
	}
	return f.ctx.Err()
}
