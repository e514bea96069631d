package list

import (
	"encoding/binary"
	"errors"
	"slices"

	"paxos/internal/core/large/reference"
	"paxos/protocol"
)

// Front describes what a list no longer has. The zero Front is that of a list that keeps everything.
// It changes only by decided commands (protocol.Retain), so it is the same on all replicas.
//
// Invariant: no value from First on needs a chunk below Floor, and none that is appended later will.
//
// The data of a large value precedes the value, by any distance. Only a replica that has the chunks
// can tell which of them are still needed, so Floor passes chunks with fragments in two steps. First
// Fence rises, and the list accepts no further reference to the chunks below it. Then a replica
// that has applied the new Fence reads the references, and proposes a Floor up to it.
type Front struct {
	First uint64 // index of the first retained value; the number of values if there is none
	Floor uint64 // chunks below this number may be dropped
	Fence uint64 // a session that refers to fragments in a chunk below this number expires

	Policy protocol.Retention
	Epoch  uint64 // number of policies so far
	// Clock is the time for which the list has had a leader and values that can expire,
	// in milliseconds. The date is not part of it, so a wrong one does no harm.
	Clock uint64
}

// ErrTrimmed is returned for a read of entries that were trimmed.
var ErrTrimmed = errors.New("trimmed from the list")

// Front returns what was trimmed from the list, and its policy.
func (s *State) Front() Front { return s.front }

// Front returns what was trimmed from the list, and its policy.
func (v View) Front() Front { return v.front }

// ageMark records that the first values of the list were appended by some time on Front.Clock.
type ageMark struct{ values, clock uint64 }

const (
	// ageSteps is the number of marks within the age of a policy. A value may stay longer by one step.
	ageSteps = 256
	// maxAgeMarks leaves space for marks that were made under a shorter age.
	maxAgeMarks = 4 * ageSteps
)

// retain applies a command, and reports whether it was requested by a user.
func (s *State) retain(c *protocol.Retain) (requested bool) {
	f := &s.front
	switch {
	case c.Policy != nil && c.Epoch == f.Epoch+1:
		if f.Policy, f.Epoch = *c.Policy, c.Epoch; f.Policy.MaxAgeSeconds == 0 {
			s.ageMarks = nil
		}
	case c.Policy != nil || c.Epoch != 0 && c.Epoch != f.Epoch:
		return false
	}
	if c.Before <= s.Values() {
		f.First = max(f.First, c.Before)
	}
	if c.Clock > f.Clock && f.Policy.MaxAgeSeconds > 0 {
		f.Clock = c.Clock
		s.markAge()
	}
	first := s.shape().ChunkOfValue(f.First)
	s.raiseFloor(min(c.Floor, f.Fence, first))
	f.Fence = max(f.Fence, min(c.Fence, first))
	return c.Requested()
}

// markAge records that all values so far were appended by now.
func (s *State) markAge() {
	mark, n := ageMark{s.Values(), s.front.Clock}, len(s.ageMarks)
	step := max(1000*s.front.Policy.MaxAgeSeconds/ageSteps, 1)
	switch {
	case mark.values == s.front.First, n > 0 && s.ageMarks[n-1].values == mark.values:
	case n == maxAgeMarks, n > 0 && s.ageMarks[n-1].clock/step == mark.clock/step:
		s.ageMarks[n-1] = mark // its values count as younger than they are
	default:
		s.ageMarks = append(s.ageMarks, mark)
	}
}

// enforce applies the limits that the State can compute itself. That of the bytes is left to commands.
func (s *State) enforce() {
	f := &s.front
	if most := f.Policy.MaxEntries; most > 0 && s.Values() > most {
		f.First = max(f.First, s.Values()-most)
	}
	passed := 0
	for _, mark := range s.ageMarks {
		if mark.values > f.First && f.Clock-mark.clock < 1000*f.Policy.MaxAgeSeconds {
			break
		}
		f.First, passed = max(f.First, mark.values), passed+1
	}
	s.ageMarks = slices.Delete(s.ageMarks, 0, passed)

	floor := s.shape().ChunkOfValue(f.First)
	if len(s.fragments.chunks) > 0 {
		floor = min(floor, s.fragments.chunks[0].chunk)
	}
	s.raiseFloor(floor)
}

func (s *State) raiseFloor(chunk uint64) {
	s.front.Floor = max(s.front.Floor, chunk)
	s.fragments.dropBelow(s.front.Floor)
}

// refersBelowFence reports whether a checked block has a large value whose data may have been dropped.
func (s *State) refersBelowFence(block []byte) bool {
	for len(block) > 0 && s.front.Fence > 0 {
		var payload []byte
		payload, block, _ = protocol.NextPayload(block)
		if entry, ok := reference.FirstFragment(payload); ok && entry/protocol.ChunkEntries < s.front.Fence {
			return true
		}
	}
	return false
}

// appendFront appends the front, and what it has dropped of the fragments, in the format of a head.
func (s *State) appendFront(b []byte) []byte {
	f := &s.front
	for _, n := range []uint64{f.First, f.Floor, f.Fence, f.Policy.MaxBytes, f.Policy.MaxEntries, f.Policy.MaxAgeSeconds, f.Epoch, f.Clock,
		s.fragments.beforeElement(0), s.fragments.known, uint64(len(s.ageMarks))} {
		b = binary.AppendUvarint(b, n)
	}
	var before ageMark
	for _, mark := range s.ageMarks {
		b = binary.AppendUvarint(binary.AppendUvarint(b, mark.values-before.values), mark.clock-before.clock)
		before = mark
	}
	return b
}

// front decodes and verifies what appendFront wrote, and the fragments after it.
func (d *decoder) front(length uint64) (f Front, marks []ageMark, counted fragments) {
	f.First, f.Floor, f.Fence = d.uvarint(), d.uvarint(), d.uvarint()
	f.Policy = protocol.Retention{MaxBytes: d.uvarint(), MaxEntries: d.uvarint(), MaxAgeSeconds: d.uvarint()}
	f.Epoch, f.Clock = d.uvarint(), d.uvarint()
	dropped := fragments{total: d.uvarint(), known: d.uvarint()}
	n, last := d.uvarint(), ageMark{}
	for ; n > 0 && len(marks) < maxAgeMarks && d.err == nil; n-- {
		last = ageMark{d.addDelta(last.values, d.uvarint()), d.addDelta(last.clock, d.uvarint())}
		marks = append(marks, last)
	}
	tail := length / protocol.ChunkEntries
	if f == (Front{}) || n > 0 || max(f.Floor, f.Fence) > tail || f.Policy.MaxAgeSeconds > protocol.MaxAgeSeconds || last.clock > f.Clock ||
		dropped.known > f.Floor || dropped.total > dropped.known*protocol.ChunkEntries {
		d.fail("an impossible front of a list of %d entries: %+v", length, f)
	}
	dropped.end = dropped.known * protocol.ChunkEntries
	counted = d.fragments(length, dropped)
	view := View{length: length, fragments: counted, front: f}
	if d.err == nil && (max(f.First, last.values) > view.Values() || f.First < view.ValuesBefore(f.Floor) || counted.before(f.Floor) != dropped.total) {
		d.fail("the front does not fit the list of %d values: %+v", view.Values(), f)
	}
	return f, marks, counted
}
