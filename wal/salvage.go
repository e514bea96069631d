package wal

import (
	"cmp"
	"errors"
	"slices"

	"paxos/internal/folder/diskread"
)

// Salvage opens a log that Open has refused as damaged. It replays every record after from whose own
// checksum is valid, so any number of acknowledged records may be missing, and the log continues in a
// new segment. Like Open, it discards the segments before the one of from. It changes
// no other segment: what is intact in them stays readable.
//
// Until the caller has stored End and passes it to Open, Open refuses the log for as long as the damage
// lasts. If it ends, because a block can be read again, Open replays the records before and after it.
//
// Salvage refuses a log that an operator must look at: one with a missing
// segment, or with a segment of another log or of an unknown version.
func Salvage(o Options, from Position, replay Replay) (*Log, error) {
	return openWith(o, func(l *Log, o Options) error { return l.salvage(o, from, replay) })
}

func (l *Log) salvage(o Options, from Position, replay Replay) error {
	f, err := readFolder(l.fs, l.dir)
	if err != nil {
		return err
	}
	before, kept, needed, err := f.splitAt(l.dir, from, o.KeepFrom)
	if err != nil {
		return err
	}
	acknowledged, err := l.acknowledgedEnd(o, from)
	if err != nil {
		return err
	}
	if err := l.refuseMissingEnd(needed, acknowledged); err != nil {
		return err
	}
	for _, e := range needed {
		if err := l.refuseForeign(e.id); err != nil {
			return err
		}
	}
	unread, err := replayIntact(o, from, replay)
	if err != nil {
		return err
	}
	l.unread = cmp.Or(l.unread, unread)
	l.segments = slices.Concat(kept, needed)
	if err := l.openEnd(); err != nil {
		return err
	}
	if err := l.removeLeftovers(f, before); err != nil {
		return err
	}
	if err := l.addSegment(acknowledged); err != nil {
		return err
	}
	l.active, l.off = l.takeReady(), headerBytes
	l.seq = salvagedSeq(l.active.id)
	var empty Batch
	end, err := l.write(&empty, typeClose)
	if err != nil {
		return err
	}
	// Otherwise a power failure could bring back an unknown end, and the log would be refused again.
	return cmp.Or(l.recordEnd(end), l.syncEnd())
}

// Unread reports whether Salvage has skipped blocks that could not be read, in the log or its journal.
// They may be intact, so the caller must not drop them before it has their records from elsewhere.
func (l *Log) Unread() bool { return l.unread != nil }

// acknowledgedEnd returns the last position up to which the log is known to have been durable.
func (l *Log) acknowledgedEnd(o Options, from Position) (Position, error) {
	record, err := readEnd(l.fs, l.dir)
	var durable Position
	if err == nil && o.Durable != nil {
		// It only adds to the recorded end, so the caller's own damage must not prevent the salvage.
		if durable, err = o.Durable(); !diskread.IsOutage(err) {
			err = nil
		}
	}
	end := from
	for _, known := range []Position{record.of(l.logID), durable} {
		if end.Less(known) {
			end = known
		}
	}
	return end, err
}

// refuseMissingEnd returns an error if the last segments are missing. Their numbers, and so their positions, would be used again.
func (l *Log) refuseMissingEnd(segments []entry, end Position) error {
	if end.IsZero() || end == unknownEnd || len(segments) > 0 && segments[len(segments)-1].id >= end.Segment {
		return nil
	}
	return corrupt(filePath(l.dir, end.Segment, kindSegment), 0, "the segment is missing, but batches were acknowledged up to %v", end)
}

// refuseForeign returns an error if a segment has an intact header that is not for this log or version.
func (l *Log) refuseForeign(id uint64) error {
	s, err := openSegment(l.fs, filePath(l.dir, id, kindSegment), id, l.logID, l.fs.OpenRead)
	if errors.Is(err, ErrCorrupt) && !errors.As(err, new(foreignError)) {
		return nil
	}
	if err != nil {
		return err
	}
	return s.file.Close()
}

// replayIntact replays the records after from that are intact, whether or not their batches are.
// unread is the damage of the first block that could not be read, or nil.
func replayIntact(o Options, from Position, replay Replay) (unread, err error) {
	in := inspection{options: o, from: from, visit: func(f Found) error {
		if f.Kind != KindRecord && f.Kind != KindTorn {
			return nil
		}
		return replay.record(f.At, f.Type, f.Payload)
	}}
	err = in.run()
	return in.unread, err
}
