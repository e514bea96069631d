package list

import (
	"fmt"

	"paxos/internal/core/large/reference"
	"paxos/protocol"
)

// Refound assigns the list to a new cluster with the given members and no previous changes.
// Entries and sessions stay. It is only for tools that restore a list, on a State that no
// process uses: in a running cluster, only decided changes modify the members (rule 13).
func (s *State) Refound(members Members) { s.members = members }

// SkipTo makes the list one of length entries, none of which it contains: an image of a program's
// state represents them (package storage). The next entry gets the index length, the first of a
// chunk. SkipTo counts as an instance: a replica that has applied only the previous ones, or none,
// has a different list and must fetch this one. Like Refound, it is only for tools. Sessions do
// not change. It panics if the list is longer than length, or if length is not a chunk boundary.
func (s *State) SkipTo(length uint64) {
	if length < s.length || length > maxLength || length%protocol.ChunkEntries != 0 {
		panic(fmt.Sprintf("list: a list of %d entries skips forward to a border of chunks, not to %d", s.length, length))
	}
	s.applied++
	s.length = length
	s.entries.restore(length, nil)
}

// TrimBelow trims the values that need a chunk below floor, which a store has dropped for a trim that it has not
// applied. src has the later chunks. Like Refound, it is only for tools. Where src fails, such values may remain.
func (s *State) TrimBelow(floor uint64, src ChunkSource) {
	f, view := &s.front, s.View()
	f.First = max(f.First, view.ValuesBefore(floor))
	if s.fragments.total > 0 {
		_ = view.ReadValues(f.First, src, func(index uint64, e Entry) error { // the tool reports the damage when it reads the list
			if entry, ok := reference.FirstFragment(e.Payload); ok && entry/protocol.ChunkEntries < floor {
				f.First = index + 1
			}
			return nil
		})
	}
	s.raiseFloor(floor)
	s.enforce()
}
