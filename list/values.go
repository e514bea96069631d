package list

import (
	"errors"
	"fmt"
	"sort"

	"paxos/internal/core/section"
	"paxos/protocol"
)

// Clients of list servers see values, not entries. A value that is longer than an entry is stored
// as fragments, followed by an ordinary entry that refers to them (package internal/core/large).
//
// Invariant: the index of a value is the number of entries before it that are not fragments. It
// depends on the decided entries alone, so it is the same on all replicas and never changes. In a
// list without fragments, values and entries have the same indexes.

// Values returns the number of values: the entries that are not fragments.
func (s *State) Values() uint64 { return s.length - s.fragments.total }

// Values returns the number of values: the entries that are not fragments.
func (v View) Values() uint64 { return v.length - v.fragments.total }

// ValuesBefore returns the number of values before a chunk, which must not be below Front.Floor or behind the tail.
func (v View) ValuesBefore(chunk uint64) uint64 {
	return chunk*protocol.ChunkEntries - v.fragments.before(chunk)
}

// ChunkOfValue returns the number of the chunk that has a value, or that of the tail. The value must be retained.
func (v View) ChunkOfValue(index uint64) uint64 {
	tail := v.length / protocol.ChunkEntries
	least := min(max(index/protocol.ChunkEntries, v.front.Floor), tail)
	candidates := min(tail-least, v.fragments.total/protocol.ChunkEntries+1)
	return least + uint64(sort.Search(int(candidates), func(i int) bool { return v.ValuesBefore(least+uint64(i)+1) > index }))
}

// ReadValues calls each for the values from index from on, in order, with their entries.
// It returns ErrTrimmed if from is below Front.First. Otherwise it is like Read.
func (v View) ReadValues(from uint64, older ChunkSource, each func(index uint64, e Entry) error) error {
	if from < v.front.First {
		return fmt.Errorf("value %d: %w", from, ErrTrimmed)
	}
	return v.readValues(from, older, func(index uint64, e Entry) error {
		if e.Erased() { // the chunk is from a peer that has applied a later trim
			return fmt.Errorf("value %d: %w", index, ErrTrimmed)
		}
		return each(index, e)
	})
}

// readValues is ReadValues for all values whose chunks are kept.
func (v View) readValues(from uint64, older ChunkSource, each func(index uint64, e Entry) error) error {
	if from >= v.Values() {
		return nil
	}
	entry, index := v.seekValue(from, older)
	return v.Read(entry, older, func(first uint64, _ int, block []byte) error {
		for e := range WithParts(first, block) {
			if e.Fragment() {
				continue
			}
			if index >= from {
				if err := each(index, e); err != nil {
					return err
				}
			}
			index++
		}
		return nil
	})
}

// seekValue returns an entry at or shortly before that of a value, and the number of values before that entry.
func (v View) seekValue(value uint64, older ChunkSource) (entry, valuesBefore uint64) {
	if entry := value + v.fragments.total; entry >= v.fragments.end {
		return entry, value
	}
	chunk := v.ChunkOfValue(value)
	if before := v.fragments.before(chunk); before == v.fragments.before(chunk+1) {
		return value + before, value
	}
	entry, valuesBefore = chunk*protocol.ChunkEntries, v.ValuesBefore(chunk)
	if chunk < v.first {
		readSections(older, section.Place{Chunk: chunk, Skip: int(value - valuesBefore), Values: true}, func(s section.Section) bool {
			entry += uint64(s.EntriesBefore)
			valuesBefore += uint64(s.ValuesBefore)
			return false
		})
	}
	return entry, valuesBefore
}

// Fragment reports whether the entry holds data of a large value.
func (e Entry) Fragment() bool {
	return e.Part && len(e.Payload) > 0 && e.Payload[0] == protocol.FragmentKind
}

// errFound ends a search in the list.
var errFound = errors.New("found")

// ValueIndex returns the index of the value in an entry. The View must have the entry,
// which must not be a fragment. Errors are those of Read. A trimmed value has
// an index too, unless fragments in its chunk or a later one were dropped.
func (v View) ValueIndex(entry uint64, older ChunkSource) (index uint64, err error) {
	if entry >= v.fragments.end {
		return entry - v.fragments.total, nil
	}
	chunk := entry / protocol.ChunkEntries
	if chunk < v.fragments.known {
		return 0, fmt.Errorf("entry %d: %w", entry, ErrTrimmed)
	}
	if before := v.fragments.before(chunk); before == v.fragments.before(chunk+1) {
		return entry - before, nil
	}
	err = v.readValues(v.ValuesBefore(chunk), older, func(i uint64, e Entry) error {
		if index = i; e.Index >= entry {
			return errFound
		}
		return nil
	})
	if err == errFound {
		err = nil
	}
	return index, err
}
