package wal

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Salvage opens a log that Open has refused as damaged. It replays every record after from whose own
// checksum is valid, so any number of acknowledged records may be missing, and the log continues in a
// new segment. It changes no existing segment: what is intact in them stays readable.
//
// Until the caller has stored End and passes it to Open, Open continues to refuse the log.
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
	if err := l.refuseMissingEnd(needed); err != nil {
		return err
	}
	for _, e := range needed {
		if err := l.refuseForeign(e.id); err != nil {
			return err
		}
	}
	if err := replayIntact(o, from, replay); err != nil {
		return err
	}
	l.segments = slices.Concat(kept, needed)
	if err := l.openEnd(); err != nil {
		return err
	}
	if err := l.removeLeftovers(f, before); err != nil {
		return err
	}
	if err := l.addSegment(); err != nil {
		return err
	}
	l.active, l.off = l.takeReady(), headerBytes
	// The numbers of the lost batches are unknown, but a segment has far fewer than 2^32. The gap
	// makes every replay from an earlier position fail (row T2), whatever the recorded end is.
	l.seq = l.active.id << 32
	var empty Batch
	end, err := l.write(&empty, typeClose)
	if err != nil {
		return err
	}
	// Otherwise a power failure could bring back an unknown end, and the log would be refused again.
	return cmp.Or(l.recordEnd(end), l.syncEnd())
}

// refuseMissingEnd returns an error if the last segments are missing. Their numbers, and so their positions, would be used again.
func (l *Log) refuseMissingEnd(segments []entry) error {
	record, err := readEnd(l.fs, l.dir)
	if err != nil {
		return err
	}
	end := record.of(l.logID)
	if end.IsZero() || end == unknownEnd || len(segments) > 0 && segments[len(segments)-1].id >= end.Segment {
		return nil
	}
	return corrupt(filePath(l.dir, end.Segment, kindSegment), 0, "the segment is missing, but batches were acknowledged up to %v", end)
}

// refuseForeign returns an error if a segment has an intact header that is not for this log or version.
func (l *Log) refuseForeign(id uint64) error {
	s, err := openSegment(filePath(l.dir, id, kindSegment), id, l.logID, l.fs.OpenRead)
	if errors.Is(err, ErrCorrupt) && !errors.As(err, new(foreignError)) {
		return nil
	}
	if err != nil {
		return err
	}
	return s.file.Close()
}

// replayIntact replays the records after from that are intact, whether or not their batches are.
func replayIntact(o Options, from Position, replay Replay) error {
	return Inspect(o, from, func(f Found) error {
		if f.Kind != KindRecord && f.Kind != KindTorn {
			return nil
		}
		if err := replay(f.At, f.Type, f.Payload); err != nil {
			return fmt.Errorf("wal: replay the record at %v: %w", f.At, err)
		}
		return nil
	})
}
