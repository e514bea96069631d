package backup

import (
	"errors"
	"fmt"
	"slices"

	"paxos/internal/core/large"
	"paxos/list"
	"paxos/protocol"
)

// erasingSource is a list with placeholders for the trimmed values that its chunks and its head still have.
//
// Fragments that no value refers to stay. Their value may be decided after
// the backup, and a restored server that joins the cluster then needs them.
type erasingSource struct {
	from      Source
	head      []byte
	end       uint64                                  // the entry after the last trimmed value
	fragments map[uint64]*[protocol.ChunkEntries]bool // of trimmed values, by chunk
	shared    error                                   // set if a retained value needs one of these

	raw, erased []byte // buffers for a chunk
}

// errRetained ends the search for trimmed values.
var errRetained = errors.New("reached the first retained value")

// withoutTrimmed returns a list without its trimmed values. It reads the chunks that have any.
func withoutTrimmed(from Source, front list.Front) (Source, error) {
	if front.First == 0 {
		return from, nil
	}
	state, err := list.RestoreState(from.Head(), list.Options{})
	if err != nil {
		return nil, err
	}
	s := &erasingSource{from: from, fragments: map[uint64]*[protocol.ChunkEntries]bool{}}
	view := state.View()
	hasFragments := view.Values() < view.Length()
	index := view.ValuesBefore(front.Floor)
	err = view.Read(front.Floor*protocol.ChunkEntries, from, func(first uint64, _ int, block []byte) error {
		for e := range list.WithParts(first, block) {
			if index == front.First {
				return errRetained
			}
			if !e.Fragment() {
				s.end = e.Index + 1
				if hasFragments { // otherwise a payload may only look like a reference
					s.addFragments(e)
				}
				index++
			}
		}
		return nil
	})
	if err != nil && err != errRetained {
		return nil, err
	}
	if s.head, err = list.EraseInHead(from.Head(), s.trimmed); err != nil {
		return nil, err
	}
	return s, s.shared
}

func (s *erasingSource) addFragments(value list.Entry) {
	for _, entry := range fragmentsOf(value) {
		chunk := entry / protocol.ChunkEntries
		if s.fragments[chunk] == nil {
			s.fragments[chunk] = new([protocol.ChunkEntries]bool)
		}
		s.fragments[chunk][entry%protocol.ChunkEntries] = true
	}
}

// fragmentsOf returns the entries with the data of a value, or nil if the value is not large.
func fragmentsOf(value list.Entry) []uint64 {
	if !large.IsReference(value.Payload) {
		return nil
	}
	return large.FragmentsOf(value)
}

func (s *erasingSource) trimmedFragment(entry uint64) bool {
	chunk := s.fragments[entry/protocol.ChunkEntries]
	return chunk != nil && chunk[entry%protocol.ChunkEntries]
}

// trimmed reports whether an entry belongs to a trimmed value.
func (s *erasingSource) trimmed(e list.Entry) bool {
	if e.Fragment() {
		return s.trimmedFragment(e.Index)
	}
	// List servers append each reference once, but a program with engine.List can repeat one.
	if e.Index >= s.end && slices.ContainsFunc(fragmentsOf(e), s.trimmedFragment) {
		s.shared = fmt.Errorf("the value in entry %d shares its data with a trimmed value; trim it, too", e.Index)
	}
	return e.Index < s.end
}

func (s *erasingSource) Founding() protocol.FoundingID { return s.from.Founding() }

func (s *erasingSource) Head() []byte { return s.head }

func (s *erasingSource) Chunk(n uint64) ([]byte, error) {
	first := n * protocol.ChunkEntries
	data, err := s.from.Chunk(n)
	if err != nil || data == nil || first >= s.end && len(s.fragments) == 0 {
		return data, err
	}
	if s.raw, err = list.DecodeChunk(s.raw[:0], data); err != nil {
		return nil, err
	}
	s.erased = list.AppendErased(s.erased[:0], first, s.raw, s.trimmed)
	if first < s.end { // later chunks are only checked for shared data
		data = list.EncodeChunk(nil, s.erased)
	}
	return data, s.shared
}
