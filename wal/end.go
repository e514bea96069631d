package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"sync/atomic"
	"time"

	"paxos/internal/base/crc"
	"paxos/vfs"
)

// The end of a log cannot prove its own length: a block that was zeroed or garbled looks like one
// that a crash kept from being written. So a separate file records where the acknowledged batches end.
//
// Invariant: the recorded end is never beyond the durable one, because it is written after the sync
// of its batch. A power failure can therefore only leave it too low, and never makes a log look damaged.
// The file needs no sync for that, so a commit still has one. SyncEnd limits how far it can lag.

// EndName is the name of the file, in a log's folder, that records where the acknowledged batches end.
const EndName = "end"

// SyncEndEvery is how soon after a commit nodes and hosts call SyncEnd.
const SyncEndEvery = 250 * time.Millisecond

// endRecord is the content of that file, before its checksum.
type endRecord struct {
	Log uint64 // the ID of the log; 0: any
	End Position
}

// unknownEnd is recorded for a log whose journal was damaged. No replay reaches it.
var unknownEnd = Position{Segment: math.MaxUint64}

// endFile is the open file.
type endFile struct {
	file     vfs.File
	buf      [28]byte    // an endRecord and its checksum; guarded by Log.commitMu
	unsynced atomic.Bool // written since the last SyncEnd
}

func endPath(dir string) string { return filepath.Join(dir, EndName) }

// readEnd returns the record in a log's folder, or the zero record if there is
// none: earlier versions do not write the file, and a power failure may tear it.
func readEnd(fsys vfs.FS, dir string) (endRecord, error) {
	record, err := readFixed[endRecord](fsys, endPath(dir))
	switch {
	case absent(err), errors.Is(err, ErrCorrupt):
		return endRecord{}, nil
	case err != nil:
		return endRecord{}, fmt.Errorf("wal: read %s: %w", endPath(dir), err)
	}
	return record, nil
}

// of returns the recorded end of a log, or the zero Position if the record is left from an earlier log.
func (r endRecord) of(logID uint64) Position {
	if r.Log != 0 && r.Log != logID {
		return Position{}
	}
	return r.End
}

// forgetEnd makes Open refuse the log in dir, because any number of its last batches may be missing.
func forgetEnd(fsys vfs.FS, dir string) error {
	return writeChecked(fsys, endPath(dir), encodeFixed(endRecord{End: unknownEnd}))
}

// openEnd opens the file, or creates it. The caller syncs the folder.
func (l *Log) openEnd() (err error) {
	path := endPath(l.dir)
	if err := removeUnreadable(l.fs, path); err != nil {
		return fmt.Errorf("wal: check %s: %w", path, err)
	}
	file, err := l.fs.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = l.fs.Create(path)
	}
	if err != nil {
		return fmt.Errorf("wal: open %s: %w", path, err)
	}
	l.endFile.file = file
	if err := file.Truncate(int64(len(l.endFile.buf))); err != nil { // a longer file would never be valid again
		return fmt.Errorf("wal: set the size of %s: %w", path, err)
	}
	return nil
}

// recordEnd records that the log is durable up to end. It does not allocate.
func (l *Log) recordEnd(end Position) error {
	b := order.AppendUint64(l.endFile.buf[:0], l.logID)
	b = order.AppendUint64(b, end.Segment)
	b = order.AppendUint64(b, uint64(end.Offset))
	b = order.AppendUint32(b, crc.Of(b))
	if _, err := l.endFile.file.WriteAt(b, 0); err != nil {
		return fmt.Errorf("wal: write %s: %w", endPath(l.dir), err)
	}
	l.endFile.unsynced.Store(true)
	return nil
}

// SyncEnd makes the recorded end of the log durable, so that the loss of the batches before it is
// detected even after a power failure. Call it from a separate goroutine, every SyncEndEvery.
// It includes CheckNames, and syncs nothing if nothing was committed. An error is permanent for the log.
func (l *Log) SyncEnd() error {
	if !l.endFile.unsynced.Load() {
		return l.CheckNames()
	}
	l.filesMu.Lock()
	defer l.filesMu.Unlock()
	return l.syncEnd()
}

func (l *Log) syncEnd() error {
	if err := l.checkNames(); err != nil {
		return l.fail(err)
	}
	if !l.endFile.unsynced.Swap(false) {
		return nil
	}
	if err := l.endFile.file.Sync(); err != nil {
		return l.fail(fmt.Errorf("wal: sync %s: %w", endPath(l.dir), err))
	}
	return nil
}

func (f *endFile) close() error {
	if f.file == nil {
		return nil
	}
	return f.file.Close()
}

// refuseShort returns an error if the replay has ended before the recorded end.
func (rc *recovery) refuseShort() error {
	if !rc.report.End.Less(rc.recorded) {
		return nil
	}
	if len(rc.open) == 0 {
		return corrupt(filePath(rc.log.dir, 1, kindSegment), 0, "the segment is missing, but batches were acknowledged")
	}
	if rc.recorded == unknownEnd {
		return corrupt(rc.open[0].path, rc.tail, "batches from %d on may be missing: the journal that had them was damaged", rc.seq)
	}
	i := 0 // the segment in which the missing batch begins
	if last := len(rc.open) - 1; !rc.batchEnds[0].partial && rc.open[0].id < rc.recorded.Segment {
		i = min(1, last)
	}
	return corrupt(rc.open[i].path, rc.batchEnds[i].off,
		"%s: batch %d is missing or damaged, but batches were acknowledged up to %v", rc.batchEnds[i].fault, rc.seq, rc.recorded)
}
