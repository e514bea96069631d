package sim

import (
	"slices"
	"time"

	"paxos/internal/core/large"
	"paxos/list"
)

// appendLargeValue appends a value as a list server does: first its fragments, then the reference.
func (c *serversClient) appendLargeValue(h *host, fragments int) {
	const fragmentBytes = 4 // few, so that chunks fill up
	number := c.l.w.checker.begins(c.submitter, fragments*fragmentBytes)
	value := c.submitter.payload(number)
	c.storeData(h, number, large.Fragments(value, fragmentBytes), func(entries []uint64) {
		c.doing = "appends the reference to a large value"
		refer := func() {
			if !h.up() {
				c.refused(number)
				return
			}
			c.ask(h, h.process.Append([][]byte{large.Reference(value, entries)}), func(r *request) { c.appended([]uint32{number}, r) })
		}
		if c.l.w.plan.trims && c.rng.IntN(20) == 0 { // so late that its data may be taken for abandoned
			c.l.w.after(between(c.rng, time.Second, 40*time.Second), refer)
		} else {
			refer()
		}
	})
}

// sameValues checks what clients see of a list with large values: each value is
// whole, and has the index that follows from the decided entries.
func (j *checker) sameValues(when string, s *storeState, v list.View, older list.ChunkSource) {
	fragments := j.reference.fragments
	if before, _ := slices.BinarySearch(fragments, v.Length()); v.Values() != v.Length()-uint64(before) {
		j.fail(checkReplicas, "%s: %s counts %d values, but %d were decided", when, s, v.Values(), v.Length()-uint64(before))
	}
	if len(fragments) == 0 {
		return
	}
	older = list.NewChunkCache(older.Chunk, list.MaxRawChunk).WithSections(older)
	for _, from := range []uint64{v.Front().First, (v.Front().First + v.Values()) / 2} {
		err := v.ReadValues(from, older, func(index uint64, e list.Entry) error {
			before, _ := slices.BinarySearch(fragments, e.Index)
			value, err := large.Value(v, older, e)
			if a, _ := j.sentBy(value); a == nil || index != e.Index-uint64(before) {
				j.fail(checkReplicas, "%s: %s has another value %d than was decided: %v", when, s, index, err)
			}
			return nil
		})
		if err != nil {
			j.fail(checkReplicas, "%s: %s cannot read its own values: %v", when, s, err)
		}
	}
}
