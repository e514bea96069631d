package wal

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"paxos/vfs"
)

// PayloadAt is the offset of the payload from a record's Position, in bytes.
const PayloadAt = frameHeaderBytes

// Replay is called for every record in commit order. at is the record's position. payload
// is valid only during the call. With a nil Replay, the records are validated and skipped.
type Replay func(at Position, typ uint8, payload []byte) error

// record passes one record to r, unless r is nil.
func (r Replay) record(at Position, typ uint8, payload []byte) error {
	if r == nil {
		return nil
	}
	if err := r(at, typ, payload); err != nil {
		return fmt.Errorf("wal: replay the record at %v: %w", at, err)
	}
	return nil
}

// Report describes what Open found.
type Report struct {
	End      Position // end of the log, where the next batch goes; zero if it is empty
	Batches  uint64   // replayed, including clean closes
	Records  uint64   // replayed
	Bytes    int64    // replayed, including markers
	Segments int      // read
	Clean    bool     // the last batch is a clean close
	Torn     bool     // an incomplete last batch was cut
	Cut      int64    // bytes zeroed after the end: a torn batch, or remnants in a recycled file
}

// Open opens the log in o.Dir, or creates it, and replays the records after position from, which
// is the zero Position or the end of a batch, as returned by Commit, End or Open. replay may be nil.
// Open locks the folder and returns vfs.ErrLocked if another process holds the lock.
//
// Open discards the segments before the one of from, as [Log.DropBefore] does, unless
// Options.KeepFrom keeps them. So from must be stored durably before the call. To read a
// log without changing it, use [Check].
//
// The log does not record its front; the package's example shows how a caller keeps it. If the
// segment of from was dropped, Open returns an ErrCorrupt, because it cannot tell a dropped segment
// from a lost one. That includes the zero Position, once the first segment is gone.
//
// An incomplete last batch is taken for a torn write and cut, unless it is known to have been acknowledged.
// For all other damage, Open returns an ErrCorrupt with file and offset and does not change the disk.
// docs/internals/wal.md lists all cases. The log is read once, so replay may be called before damage is
// found: if Open returns an error, discard the replayed records. An error of replay stops Open.
//
// When Open returns nil, all replayed records are durable, and a batch that
// was cut cannot reappear.
func Open(o Options, from Position, replay Replay) (*Log, Report, error) {
	var report Report
	l, err := openWith(o, func(l *Log, o Options) (err error) {
		if l.unread != nil {
			return l.unread
		}
		report, err = l.recover(o, from, replay)
		return err
	})
	return l, report, err
}

// openWith locks a log, lets restore read it and find its end, and prepares it for commits.
func openWith(o Options, restore func(*Log, Options) error) (*Log, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	l := &Log{
		fs: o.FS, dir: o.Dir, logID: o.LogID,
		segmentBytes: o.SegmentBytes, keepRecycled: o.KeepRecycled, syncFile: o.Sync, seq: 1,
	}
	if err := l.fs.MkdirAll(l.dir); err != nil {
		return nil, fmt.Errorf("wal: make folder %s: %w", l.dir, err)
	}
	if l.lock, err = l.fs.Lock(filepath.Join(l.dir, lockName)); err != nil {
		return nil, fmt.Errorf("wal: lock %s: %w", l.dir, err)
	}
	restored := false
	defer func() {
		if !restored { // also if the caller's replay panics
			l.abandon()
		}
	}()
	if err = l.checkLink(o.Journal); err == nil {
		err = restore(l, o)
	}
	if err != nil {
		return nil, err
	}
	restored = true
	if o.Journal != nil && o.Journal.kept == nil {
		if err := l.linkTo(o.Journal); err != nil {
			err = l.fail(fmt.Errorf("wal: link %s to the journal: %w", l.dir, err))
			_ = l.Close() // returns the same error
			return nil, err
		}
	}
	if l.active != nil {
		l.bypassCache()
	}
	return l, nil
}

// abandon closes the files of a log that could not be opened.
func (l *Log) abandon() {
	if l.active != nil {
		_ = l.active.file.Close()
	}
	_ = cmp.Or(closeSegments(l.ready), l.endFile.close(), l.lock.Close()) // the caller returns the first error
}

// recover replays and validates the log before it changes anything on disk.
func (l *Log) recover(o Options, from Position, replay Replay) (Report, error) {
	end, err := readEnd(l.fs, l.dir)
	if err != nil {
		return Report{}, err
	}
	f, err := readFolder(l.fs, l.dir)
	if err != nil {
		return Report{}, err
	}
	before, kept, needed, err := f.splitAt(l.dir, from, o.KeepFrom)
	if err != nil {
		return Report{}, err
	}
	rc := &recovery{log: l, openFile: l.fs.Open, replay: replay, durable: o.Durable, onGap: o.OnGap, recorded: end.of(l.logID), seq: 1}
	defer func() { _ = closeSegments(rc.open) }() // after an error or a panic
	err = rc.run(needed, from)
	if err == nil {
		err = rc.cleanTail()
	}
	if err == nil {
		err = l.openEnd()
	}
	if err == nil {
		err = l.removeLeftovers(f, before)
	}
	// The caller may rely on a last batch that was never acknowledged. After a clean close, the recorded
	// end lacks only the marker, unless a power failure has torn it or left an earlier one.
	beforeMarker := Position{Segment: rc.report.End.Segment, Offset: rc.report.End.Offset - markerBytes}
	if err == nil && (!rc.report.Clean || rc.recorded.Less(beforeMarker)) {
		err = l.recordEnd(rc.report.End)
	}
	if err != nil {
		return Report{}, err
	}
	l.segments = slices.Concat(kept, needed)
	l.seq, l.clean = rc.seq, rc.report.Clean
	if len(rc.open) > 0 {
		l.active, l.off = rc.open[0], rc.tail
		l.ready = slices.Clone(rc.open[1:])
		l.end = rc.report.End
		rc.open = nil
	}
	l.countFiles()
	return rc.report, nil
}

// recovery is the state of one pass over the log.
type recovery struct {
	log      *Log
	openFile func(path string) (vfs.File, error)
	replay   Replay
	durable  func() (Position, error) // Options.Durable
	onGap    func(Gap)                // Options.OnGap
	recorded Position                 // see EndName
	reader   reader
	report   Report

	seq    uint64     // number of the next batch
	marked bool       // the marker of the next batch was found, but not the whole batch
	tail   int64      // offset of the next batch in open[0]
	last   batch      // the batch before it, if this pass read it
	open   []*segment // the segment with the tail, and all later ones
	// stops holds, for each open segment, where its batches end.
	batchEnds []batchEnd
	// unsynced holds the last batches before salvages, if they are not known to be durable.
	unsynced []batchCopy
}

// run replays and validates the log. It only reads.
func (rc *recovery) run(segments []entry, from Position) error {
	for _, e := range segments {
		if err := rc.segment(e.id, from); err != nil {
			return err
		}
	}
	if err := rc.refuseDamage(len(rc.open)); err != nil {
		return err
	}
	if err := rc.refuseDurable(); err != nil {
		return err
	}
	return rc.refuseShort()
}

// segment replays the batches of one segment, if the next batch is in it.
func (rc *recovery) segment(id uint64, from Position) error {
	l := rc.log
	s, err := openSegment(l.fs, filePath(l.dir, id, kindSegment), id, l.logID, rc.openFile)
	if err != nil {
		return err
	}
	s.findHole()
	rc.open = append(rc.open, s)
	rc.report.Segments++
	rc.reader.reset(s)
	off := int64(headerBytes)
	if rc.report.Segments == 1 {
		off, err = rc.findStart(from)
	} else if s.follows(rc.report.End) {
		err = rc.resume(s)
	}
	if err != nil {
		return err
	}
	return rc.batches(off)
}

// findStart sets the first batch to replay and returns its offset.
func (rc *recovery) findStart(from Position) (int64, error) {
	rc.tail = headerBytes
	if from.IsZero() {
		return rc.tail, nil
	}
	m, closes, ok, err := rc.reader.markerAt(from.Offset - markerBytes)
	if err != nil {
		return 0, err
	}
	if !ok {
		return 0, cmp.Or(rc.reader.checkReadable(from.Offset-markerBytes, markerBytes),
			corrupt(rc.reader.path, from.Offset, "reading begins here, but no batch ends here"))
	}
	rc.seq, rc.tail = m.seq+1, from.Offset
	rc.report.Clean, rc.report.End = closes, from
	return rc.tail, nil
}

// batches replays batches from off on, up to the first missing one.
func (rc *recovery) batches(off int64) error {
	for {
		b, st, err := rc.reader.batch(off, rc.seq)
		if err != nil {
			return err
		}
		if st != nil {
			rc.reader.checkHole(st)
			rc.batchEnds = append(rc.batchEnds, *st)
			rc.report.Torn = rc.report.Torn || st.partial
			return st.damage
		}
		if err := rc.replayBatch(b); err != nil {
			return err
		}
		if err := rc.advanceTail(b); err != nil {
			return err
		}
		off = b.end
	}
}

// replayBatch calls replay for the records of the batch that the reader has just verified.
// They come from its buffer: a second read from the disk could return other bytes.
func (rc *recovery) replayBatch(b batch) error {
	frames, err := rc.reader.window(b.start, int(b.end-b.start))
	if err != nil {
		return err
	}
	at := Position{rc.reader.id, b.start}
	for range b.records {
		typ, payload := splitWord(order.Uint32(frames[4:]))
		// The capacity is cut, so that an append to the payload cannot change the next frame.
		if err := rc.replay.record(at, typ, slices.Clip(frames[frameHeaderBytes:][:payload])); err != nil {
			return err
		}
		size := frameBytes(payload)
		frames = frames[size:]
		at.Offset += int64(size)
	}
	return nil
}

// advanceTail moves the tail behind b. It closes the segments before b's, after checking that they
// contain no batch committed after b.
func (rc *recovery) advanceTail(b batch) error {
	done := len(rc.open) - 1
	if done > 0 {
		if err := rc.refuseDamage(done); err != nil {
			return err
		}
		rc.reader.reset(rc.open[done])
	}
	if err := closeSegments(rc.open[:done]); err != nil {
		return fmt.Errorf("wal: close a segment that was read: %w", err)
	}
	rc.open, rc.batchEnds = rc.open[done:], rc.batchEnds[:0]
	rc.seq++
	rc.marked = false
	rc.tail, rc.last = b.end, b
	rc.report.Clean, rc.report.Torn = b.closes, false
	rc.report.Batches++
	rc.report.Records += uint64(b.records)
	rc.report.Bytes += b.end - b.start
	rc.report.End = Position{rc.open[0].id, b.end}
	return nil
}
