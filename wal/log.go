package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"paxos/internal/sys/system"
	"paxos/vfs"
)

// Defaults and limits of [Options].
const (
	DefaultSegmentBytes = 16 << 20
	MinSegmentBytes     = 1 << 10
	MaxSegmentBytes     = 1 << 30
	DefaultKeepRecycled = 4
)

// Options configures a log.
type Options struct {
	// FS is the file system. The default is vfs.OS{}.
	FS vfs.FS
	// Dir is the log's folder, which must not have other users. Open creates it. With
	// the default FS, a relative path keeps its meaning if the working directory changes later.
	Dir string
	// LogID identifies the log and must not be 0. Choose it at random when a store is formatted.
	// Open refuses a log with another ID.
	LogID uint64
	// SegmentBytes is the size of new segment files: a multiple of 512 from MinSegmentBytes to
	// MaxSegmentBytes. The default is DefaultSegmentBytes. It limits the size of a batch; see
	// Log.MaxBatchBytes. Segments of other sizes remain readable.
	SegmentBytes int64
	// KeepRecycled is the number of dropped segment files to keep for reuse. 0 means
	// DefaultKeepRecycled, a negative number none. A log that drops n segments at a time needs n.
	KeepRecycled int
	// KeepFrom is the first segment that Open keeps even if reading starts in a later one. 0
	// keeps only the segments that are read.
	KeepFrom uint64
	// Durable, if not nil, returns a position up to which the log is known to have been durable,
	// or the zero Position. Open and Check call it only if they find parts of an incomplete last batch. If
	// the position is in that batch, the batch is damaged rather than torn, and Open refuses the log.
	// Salvage always calls it.
	Durable func() (Position, error)
	// Sync, if not nil, is called to sync a segment and must call File.Sync. It allows the caller
	// to measure the time of a sync.
	Sync func(vfs.File) error
	// Journal, if not nil, makes small batches durable together with those of other logs.
	// Unless the log is closed cleanly, it opens again only after the journal was replayed.
	Journal *Journal
	// OnGap, if not nil, is called when the replay of Open or Check continues after a salvage.
	OnGap func(Gap)
}

func (o Options) withDefaults() (Options, error) {
	o.FS = cmp.Or(o.FS, vfs.FS(vfs.OS{}))
	if _, onDisk := o.FS.(vfs.OS); onDisk {
		o.Dir = system.Anchor(o.Dir)
	}
	o.SegmentBytes = cmp.Or(o.SegmentBytes, DefaultSegmentBytes)
	o.KeepRecycled = cmp.Or(o.KeepRecycled, DefaultKeepRecycled)
	if o.Sync == nil {
		o.Sync = vfs.File.Sync
	}
	switch {
	case o.Dir == "":
		return o, errors.New("wal: no folder named")
	case o.LogID == 0:
		return o, errors.New("wal: no log ID given")
	case o.SegmentBytes < MinSegmentBytes || o.SegmentBytes > MaxSegmentBytes || o.SegmentBytes%512 != 0:
		return o, fmt.Errorf("wal: segments of %d bytes: want a multiple of 512 from %d to %d",
			o.SegmentBytes, MinSegmentBytes, MaxSegmentBytes)
	}
	return o, nil
}

// Log is an open log. Commit and Close may run concurrently with Prepare, DropBefore, SyncEnd and CheckNames. End,
// LeaveSegment and Stats may be called at any time.
type Log struct {
	fs           vfs.FS
	dir          string
	logID        uint64
	segmentBytes int64
	keepRecycled int
	syncFile     func(vfs.File) error
	lock         io.Closer
	ofJournal    bool  // it has the copies of a Journal
	unread       error // the damage of a bad block that Salvage has skipped, here or in the journal; nil: none

	// commitMu is held by Commit and Close. It guards the position of the next batch.
	commitMu  sync.Mutex
	active    *segment // nil before the first batch; set with mu, too, so that it may be read with either
	off       int64    // of the next batch
	seq       uint64   // of the next batch
	clean     bool     // the last batch is a clean close
	closing   Batch    // always without records
	link      link
	endFile   endFile
	meanBatch int64 // moving average of the size of a batch, in bytes

	left atomic.Uint64 // the last segment that takes no more batches; see LeaveSegment

	// filesMu is held while files are created, renamed or removed. It guards the list of files.
	// Lock order: commitMu, filesMu, mu.
	filesMu  system.DiskMutex
	segments []entry // ascending, no gap
	spares   []entry

	err atomic.Pointer[error] // first error, permanent

	// mu is never held during a file operation.
	mu    sync.Mutex
	ready []*segment // prepared segments that follow the active one
	end   Position
	stats Stats
}

// Commit writes and syncs the batch, with one fdatasync unless it must make a segment; see Prepare.
// When it returns nil, the batch is durable, and end is the position after it, which may be
// passed to Open and DropBefore. An empty batch causes no I/O.
//
// After ErrTooLarge, or the error for a batch that is committed twice without Reset, the log is unchanged and
// usable. Any other error is permanent, and the batch may or may not be on disk; reopen the log to find out.
func (l *Log) Commit(b *Batch) (end Position, err error) {
	l.commitMu.Lock()
	defer l.commitMu.Unlock()
	if err := l.usable(); err != nil {
		return Position{}, err
	}
	switch limit := l.MaxBatchBytes(); {
	case b.err != nil:
		return Position{}, b.err
	case b.sealed:
		return Position{}, errors.New("wal: batch committed twice without Reset")
	case int64(b.Bytes()) > limit:
		return Position{}, fmt.Errorf("%w: batch of %d bytes, the limit is %d", ErrTooLarge, b.Bytes(), limit)
	case b.Len() == 0:
		return l.End(), nil
	}
	if err := l.ensureSpace(b.Bytes()); err != nil {
		return Position{}, l.fail(err)
	}
	return l.write(b, typeCommit)
}

// SegmentBytes returns the size of new segments.
func (l *Log) SegmentBytes() int64 { return l.segmentBytes }

// MaxBatchBytes returns the limit for Batch.Bytes. A batch is never split between segments,
// because it is recovered completely or not at all.
func (l *Log) MaxBatchBytes() int64 { return l.segmentBytes - headerBytes - 2*markerBytes }

// write appends the batch to the active segment. The size and name of the file do not change,
// and its blocks are allocated.
func (l *Log) write(b *Batch, typ uint8) (Position, error) {
	records := b.Len()
	frames := b.seal(typ, l.seq, l.logID, Position{l.active.id, l.off})
	size := b.Bytes()
	if err := l.fillAhead(int64(size)); err != nil {
		return Position{}, l.fail(err)
	}
	if err := vfs.WriteParts(l.active.file, frames, l.off); err != nil {
		return Position{}, l.fail(fmt.Errorf("wal: write batch %d to %s at %d: %w", l.seq, l.active.path, l.off, err))
	}
	if err := l.syncBatch(frames, size); err != nil {
		return Position{}, l.fail(err)
	}
	l.off += int64(size)
	if typ == typeCommit { // losing the marker of a clean close loses nothing
		if err := l.recordEnd(Position{l.active.id, l.off}); err != nil {
			return Position{}, l.fail(err)
		}
	}
	l.seq++
	l.clean = typ == typeClose

	l.mu.Lock()
	defer l.mu.Unlock()
	l.end = Position{l.active.id, l.off}
	l.stats.Commits++
	l.stats.Records += uint64(records)
	l.stats.Bytes += uint64(size)
	return l.end, nil
}

// ensureSpace advances to the next segment if a batch with this many bytes of records, its marker and
// the marker of a clean close do not fit into the active one. A segment created with a smaller
// segment size may be too small; it is skipped.
func (l *Log) ensureSpace(records int) error {
	for l.active == nil || l.active.id <= l.left.Load() || l.off+int64(records)+2*markerBytes > l.active.size {
		if err := l.syncCopied(); err != nil {
			return err
		}
		if err := l.checkActive(); err != nil {
			return err
		}
		next, err := l.nextSegment()
		if err != nil {
			return err
		}
		if l.active != nil {
			if err := l.active.file.Close(); err != nil {
				return fmt.Errorf("wal: close %s: %w", l.active.path, err)
			}
		}
		l.mu.Lock()
		l.active, l.off = next, headerBytes
		l.mu.Unlock()
		l.bypassCache()
	}
	return nil
}

// LeaveSegment makes the next batch begin a new segment. A replay checks the header of
// its first segment, so it can skip a damaged header only from a later one.
func (l *Log) LeaveSegment() { l.left.Store(l.End().Segment) }

// bypassCache makes the writes to the active segment direct, if the file system supports that.
func (l *Log) bypassCache() {
	if d, ok := l.active.file.(vfs.DirectWriter); ok && l.syncsEachBatch() {
		l.active.file = d.Direct(l.off)
	}
}

// End returns the position after the last durable batch, or the zero Position if there is none.
func (l *Log) End() Position {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.end
}

// Close writes the marker of a clean close, unless the log has failed, closes the files and
// releases the lock. It returns the log's first error.
func (l *Log) Close() error {
	l.commitMu.Lock()
	defer l.commitMu.Unlock()
	l.filesMu.Lock()
	defer l.filesMu.Unlock()
	if err := l.usable(); errors.Is(err, ErrClosed) {
		return err
	}
	if l.usable() == nil && l.active != nil && !l.clean {
		_, _ = l.write(&l.closing, typeClose) // usable returns the error below
	}
	first := l.syncEnd()
	open := l.ready
	if l.active != nil {
		open = append(open, l.active)
	}
	if err := cmp.Or(l.unlink(), closeSegments(open), l.endFile.close(), l.lock.Close()); err != nil && first == nil {
		first = fmt.Errorf("wal: close %s: %w", l.dir, err)
	}
	l.err.Store(&ErrClosed)
	return first
}

func closeSegments(open []*segment) (err error) {
	for _, s := range open {
		err = cmp.Or(err, s.file.Close())
	}
	return err
}

// usable returns the log's first error.
func (l *Log) usable() error {
	if err := l.err.Load(); err != nil {
		return *err
	}
	return nil
}

// fail records err unless the log has failed before, and returns the log's
// first error (safety rule 9).
func (l *Log) fail(err error) error {
	l.err.CompareAndSwap(nil, &err)
	return l.usable()
}

// sync syncs a segment.
func (l *Log) sync(file vfs.File, path string) error {
	l.mu.Lock()
	l.stats.Syncs++
	l.mu.Unlock()
	if err := l.syncFile(file); err != nil {
		return fmt.Errorf("wal: sync %s: %w", path, err)
	}
	return nil
}

func (l *Log) syncDir() error {
	if err := l.fs.SyncDir(l.dir); err != nil {
		return fmt.Errorf("wal: sync folder %s: %w", l.dir, err)
	}
	return nil
}
