package wal

import (
	"bytes"
	"cmp"
)

// Salvage leaves a gap in the numbers of the batches, at which a replay fails (row T2). But blocks that
// could not be read may return intact, and then nothing is missing in the gap.
//
// Invariant: a replay crosses the gap only if Open would accept the segments before it as a log
// of their own, with the recorded end that they had, and can read all that follows their last batch.

// Gap is the part of a log that a salvage has left unused, from the end of a batch to the start of a segment.
type Gap struct{ From, To Position }

// salvagedSeq returns the number of the first batch in a segment that Salvage has begun. The
// numbers of the batches before it are unknown, but a segment has far fewer than 2^32.
func salvagedSeq(segment uint64) uint64 { return segment << 32 }

// follows reports whether Salvage has begun the segment, and no batch before it was acknowledged beyond end.
func (h header) follows(end Position) bool { return !h.resumes.IsZero() && !end.Less(h.resumes) }

// resume crosses the gap before s, the last open segment, which follows what was replayed.
func (rc *recovery) resume(s *segment) error {
	// If Salvage was interrupted before its first batch, the segment is an ordinary one.
	if _, missing, err := rc.reader.batch(headerBytes, salvagedSeq(s.id)); err != nil || missing != nil {
		return err
	}
	earlier := rc.open[:len(rc.open)-1]
	if err := rc.refuseDamage(len(earlier)); err != nil {
		return err
	}
	for _, e := range earlier { // a bad block could hide a later marker
		if err := e.checkReadable(0, e.size); err != nil {
			return err
		}
	}
	if s.resumes.Less(rc.report.End) {
		if err := rc.noteUnsynced(); err != nil {
			return err
		}
	}
	if rc.onGap != nil {
		rc.onGap(Gap{From: rc.report.End, To: Position{Segment: s.id}})
	}
	rc.seq = salvagedSeq(s.id)
	rc.reader.reset(s)
	return nil
}

// noteUnsynced keeps the last replayed batch for cleanTail.
func (rc *recovery) noteUnsynced() error {
	s := rc.open[0]
	size := rc.last.end - rc.last.start
	rc.reader.reset(s)
	frames, err := rc.reader.window(rc.last.start, int(size))
	if err := cmp.Or(err, s.checkReadable(rc.last.start, size)); err != nil {
		return err
	}
	rc.unsynced = append(rc.unsynced, batchCopy{at: Position{s.id, rc.last.start}, frames: bytes.Clone(frames[:size])})
	return nil
}
