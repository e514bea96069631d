package inspect

import (
	"bytes"
	"iter"
	"slices"

	"paxos/list"
	"paxos/protocol"
)

// A replay needs all votes since an earlier checkpoint. Without them, a value is matched against a later one:
//
//	The n-th last value with some payload in the list is the n-th last applied command with that payload.
//
// A match is never a proof. Any command in the logs may be the copy of a command that an
// instance without votes has appended, and no checkpoint shows which of the two was applied.

// origin is the command that has most likely appended the value at an index.
type origin struct {
	index    uint64
	instance protocol.Instance
	session  protocol.SessionID
	seq      protocol.Seq
}

// match returns the origin of a value in the checkpoint of a store, or nil if the votes do not show it.
func (r *replay) match(f *Folder, index uint64) *origin {
	checkpoint := f.State().List
	values := f.valuesOfChunk(checkpoint.View().ChunkOfValue(index))
	at := slices.IndexFunc(values, func(p placed) bool { return p.index == index })
	if at < 0 {
		return nil
	}
	wanted := values[at]
	t := newTrace(wanted.payload)
	var previous, gap protocol.Instance // gap is the last instance without votes
	for i := range r.votes.after(0) {
		if i > checkpoint.Applied() {
			break
		}
		if i != previous+1 {
			gap = i - 1
		}
		previous = i
		t.addValue(i, r.likeliest(i).value)
	}
	if previous < checkpoint.Applied() {
		gap = checkpoint.Applied()
	}
	spans := t.applied(checkpoint)
	// A session records the entries of its last commands, so these need no counting.
	for s, seq := range lastFirst(spans) {
		if entry, ok := checkpoint.Result(s.session, seq); ok && entry == wanted.entry {
			return &origin{index: index, instance: s.instance, session: s.session, seq: seq}
		}
	}
	// Each equal value in a gap would shift the count to another command.
	if len(spans) > 1 {
		spans = slices.DeleteFunc(spans, func(s *span) bool { return s.instance < gap && !s.conditional })
	}
	return f.countBack(spans, wanted)
}

// countBack pairs commands with the equal values of the list, from the last one back to the wanted one.
func (f *Folder) countBack(spans []*span, wanted placed) (found *origin) {
	if len(spans) == 0 { // the list may be far longer than the logs, so it is not read in vain
		return nil
	}
	checkpoint := f.State().List
	previous, stop := iter.Pull(f.equalValues(wanted))
	defer stop()
	value, more := previous()
	for s, seq := range lastFirst(spans) {
		entry, recorded := checkpoint.Result(s.session, seq)
		_, failed := checkpoint.Failed(s.session, seq)
		switch {
		case !more, found != nil && !s.conditional:
			return found
		case failed, recorded && entry != value.entry, s.conditional && s.lastIndex-uint64(s.last-seq) != value.index:
			// It was appended elsewhere, or not at all.
		case value.index > wanted.index:
			value, more = previous()
		default:
			found = &origin{index: wanted.index, instance: s.instance, session: s.session, seq: seq}
			more = s.conditional // of batches that race for one index, the earliest wins
		}
	}
	return found
}

// lastFirst iterates backwards over the commands of some spans.
func lastFirst(spans []*span) iter.Seq2[*span, protocol.Seq] {
	return func(yield func(*span, protocol.Seq) bool) {
		for _, s := range slices.Backward(spans) {
			for seq := s.last; seq >= s.first; seq-- {
				if !yield(s, seq) {
					return
				}
			}
		}
	}
}

// equalValues iterates over the values with the wanted payload, from the end of the checkpoint back to the wanted value's chunk.
func (f *Folder) equalValues(wanted placed) iter.Seq[placed] {
	return func(yield func(placed) bool) {
		tail := f.State().List.Length() / protocol.ChunkEntries
		for back := range tail - wanted.entry/protocol.ChunkEntries + 1 {
			for _, p := range slices.Backward(f.valuesOfChunk(tail - back)) {
				if bytes.Equal(p.payload, wanted.payload) && !yield(p) {
					return
				}
			}
		}
	}
}

// valuesOfChunk returns the values in a chunk of the checkpoint, or in its tail. It returns none if the chunk is missing.
func (f *Folder) valuesOfChunk(chunk uint64) (values []placed) {
	checkpoint := f.State().List
	first := checkpoint.View().ValuesBefore(chunk)
	end := min((chunk+1)*protocol.ChunkEntries, checkpoint.Length())
	_ = f.EntriesWithParts(chunk*protocol.ChunkEntries, func(e list.Entry) error { // Folder.missed or Err records any other error than the one below
		if e.Index < end && !e.Fragment() {
			values = append(values, placed{entry: e.Index, index: first + uint64(len(values)), payload: bytes.Clone(e.Payload)})
		}
		if e.Index+1 >= end {
			return errStopped
		}
		return nil
	})
	return values
}
