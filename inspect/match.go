package inspect

import (
	"bytes"
	"cmp"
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

// traceSpans limits the trace for one payload to about 150 MiB.
const traceSpans = 2 << 20

// match returns the origin of a value in the checkpoint of a store, or nil if the votes do not show it.
func (r *replay) match(f *Folder, index uint64) *origin {
	chunk := f.State().List.View().ChunkOfValue(index)
	values, _ := f.valuesOfChunk(chunk, func(list.Entry) bool { return true }) // Folder.missed or Err records the error
	at := slices.IndexFunc(values, func(p placed) bool { return p.index == index })
	if at < 0 {
		return nil
	}
	equal := func(e list.Entry) bool { return bytes.Equal(e.Payload, values[at].payload) }
	for o := range r.origins(f, newTrace(equal, traceSpans), chunk) {
		if o.index == index {
			return &o
		}
	}
	return nil
}

// origins iterates over the origins of the values that a new trace selects, as far as the
// votes show them. It goes from the end of a store's checkpoint back to the start of a chunk.
func (r *replay) origins(f *Folder, t *trace, firstChunk uint64) iter.Seq[origin] {
	return func(yield func(origin) bool) {
		checkpoint := f.State().List
		c := r.candidates(t, checkpoint)
		// The list may be far longer than the logs, so it is read only while commands are left.
		for end := checkpoint.Length()/protocol.ChunkEntries + 1; end > firstChunk && len(c.recorded)+len(c.counted) > 0; end-- {
			values, _ := f.valuesOfChunk(end-1, t.selects) // Folder.missed or Err records the error
			for _, p := range slices.Backward(values) {
				if p.entry >= checkpoint.Length() {
					continue
				}
				if o, found := c.take(p); found && !yield(o) {
					return
				}
			}
		}
	}
}

// candidates are the applied commands that have not been paired with a value yet.
type candidates struct {
	recorded map[payloadAt]origin   // by entry; a session records those of its last commands, so they need no counting
	counted  map[payloadSum][]*span // the others, in order
}

// payloadAt is a payload at an entry or an index.
type payloadAt struct {
	sum payloadSum
	at  uint64
}

// candidates passes the votes up to a checkpoint through a trace.
func (r *replay) candidates(t *trace, checkpoint *list.State) candidates {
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
	equal := map[payloadSum]int{}
	for _, s := range spans {
		equal[s.sum]++
	}
	c := candidates{recorded: map[payloadAt]origin{}, counted: map[payloadSum][]*span{}}
	winners := map[payloadAt]*span{}
	for _, s := range spans {
		c.moveRecorded(s, checkpoint)
		switch {
		case s.last < s.first:
			continue
		case s.conditional: // of batches that race for one index, the earliest wins
			race := payloadAt{sum: s.sum, at: s.batchIndex}
			winner := cmp.Or(winners[race], s)
			if winners[race] = winner; winner.session != s.session || winner.instance != s.instance {
				continue
			}
		case s.instance < gap && equal[s.sum] > 1: // each equal value in a gap would shift the count to another command
			continue
		}
		c.counted[s.sum] = append(c.counted[s.sum], s)
	}
	return c
}

// moveRecorded removes the commands from the end of a span whose results a checkpoint has.
func (c *candidates) moveRecorded(s *span, checkpoint *list.State) {
	for s.first <= s.last {
		entry, recorded := checkpoint.Result(s.session, s.last)
		if _, failed := checkpoint.Failed(s.session, s.last); !recorded && !failed {
			return
		}
		if o := s.pop(); recorded {
			c.recorded[payloadAt{sum: s.sum, at: entry}] = o
		}
	}
}

// take returns the origin of a value. The values must come in descending order.
func (c *candidates) take(p placed) (o origin, found bool) {
	key := payloadAt{sum: sumOf(p.payload), at: p.entry}
	o, found = c.recorded[key]
	delete(c.recorded, key)
	spans := c.counted[key.sum]
	for !found && len(spans) > 0 {
		s := spans[len(spans)-1]
		found = !s.conditional || s.lastIndex == p.index // otherwise it was not appended
		if o = s.pop(); s.last < s.first {
			spans = spans[:len(spans)-1]
		}
	}
	if c.counted[key.sum] = spans; len(spans) == 0 {
		delete(c.counted, key.sum)
	}
	o.index = p.index
	return o, found
}

// pop removes the last command, and returns it without an index.
func (s *span) pop() origin {
	o := origin{instance: s.instance, session: s.session, seq: s.last}
	s.last--
	s.lastIndex--
	return o
}
