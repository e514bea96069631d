package list

import (
	"errors"
	"sort"

	"paxos/protocol"
)

// Clients of list servers see values, not entries. A value that is longer than an entry is stored
// as fragments, followed by an ordinary entry that refers to them (package internal/large).
//
// Invariant: the index of a value is the number of entries before it that are not fragments. It
// depends on the decided entries alone, so it is the same on all replicas and never changes. In a
// list without fragments, values and entries have the same indexes.

// Values returns the number of values: the entries that are not fragments.
func (s *State) Values() uint64 { return s.length - s.fragments.total }

// Values returns the number of values: the entries that are not fragments.
func (v View) Values() uint64 { return v.length - v.fragments.total }

// ValuesBefore returns the number of values before a chunk, which must not be behind the tail.
func (v View) ValuesBefore(chunk uint64) uint64 {
	return chunk*protocol.ChunkEntries - v.fragments.before(chunk)
}

// ChunkOfValue returns the number of the chunk that has a value, or that of the tail.
func (v View) ChunkOfValue(index uint64) uint64 {
	tail := v.length / protocol.ChunkEntries
	least := min(index/protocol.ChunkEntries, tail)
	candidates := min(tail-least, v.fragments.total/protocol.ChunkEntries+1)
	return least + uint64(sort.Search(int(candidates), func(i int) bool { return v.ValuesBefore(least+uint64(i)+1) > index }))
}

// ReadValues calls each for the values from index from on, in order, with their entries.
// Otherwise it is like Read.
func (v View) ReadValues(from uint64, older ChunkSource, each func(index uint64, e Entry) error) error {
	if from >= v.Values() {
		return nil
	}
	entry, index := from+v.fragments.total, from
	if entry < v.fragments.end { // count from the start of its chunk
		chunk := v.ChunkOfValue(from)
		entry, index = chunk*protocol.ChunkEntries, v.ValuesBefore(chunk)
	}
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

// Fragment reports whether the entry holds data of a large value.
func (e Entry) Fragment() bool {
	return e.Part && len(e.Payload) > 0 && e.Payload[0] == protocol.FragmentKind
}

// errFound ends a search in the list.
var errFound = errors.New("found")

// ValueIndex returns the index of the value in an entry. The View must have the entry,
// which must not be a fragment. Errors are those of Read.
func (v View) ValueIndex(entry uint64, older ChunkSource) (index uint64, err error) {
	if entry >= v.fragments.end {
		return entry - v.fragments.total, nil
	}
	err = v.ReadValues(v.ValuesBefore(entry/protocol.ChunkEntries), older, func(i uint64, e Entry) error {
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
