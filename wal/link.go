package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"syscall"

	"paxos/internal/folder/diskread"
	"paxos/vfs"
)

// ErrLinked is returned for a log whose newest batches may be only in a Journal.
var ErrLinked = errors.New("wal: the journal of this log has not been replayed")

// link is a log's side of a Journal.
type link struct {
	journal  *Journal // nil: the log has none
	number   uint64
	unsynced bool // batches in the active segment are durable only in the journal; guarded by commitMu
	failed   bool // a sync of the active segment has failed; guarded by commitMu
	listed   bool // in journal.copied; guarded by journal.mu
}

// linkFile is the content of the file that links a log to a journal.
type linkFile struct{ Journal, Number uint64 }

// linkID gives that file the name of a segment after a gap, so that versions without journals refuse the log.
const linkID = math.MaxUint64

func linkPath(dir string) string { return filePath(dir, linkID, kindSegment) }

// linkedPath returns the journal's file with the path of the log.
func (k *link) linkedPath() string { return filePath(k.journal.dir, k.number, kindLinked) }

// CheckUnlinked returns ErrLinked if the log in dir is open with a Journal,
// or was when its process ended, and the journal has not been replayed.
func CheckUnlinked(fsys vfs.FS, dir string) error {
	_, err := fsys.Size(linkPath(dir))
	switch {
	case err == nil:
		return fmt.Errorf("%w: %s", ErrLinked, dir)
	case absent(err):
		return nil
	}
	return err
}

// AwaitsReplay reports whether the log in dir is linked to the journal in a folder, and not to an earlier one.
// It returns true if an I/O error prevents the check, because the journal may have acknowledged batches.
func AwaitsReplay(fsys vfs.FS, dir, journal string) bool {
	if CheckUnlinked(fsys, dir) == nil {
		return false
	}
	link, linkErr := readFixed[linkFile](fsys, linkPath(dir))
	start, startErr := readFixed[journalStart](fsys, filepath.Join(journal, journalStartName))
	err := errors.Join(linkErr, startErr)
	if absent(err) || errors.Is(err, ErrCorrupt) && !diskread.IsBadBlock(err) {
		return false
	}
	return err != nil || start.Journal == link.Journal
}

// absent reports whether err means that there is nothing at a path.
func absent(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) }

// linkTo links the log to a journal, before its first batch (invariant 2).
func (l *Log) linkTo(j *Journal) error {
	if err := j.log.usable(); err != nil {
		return err
	}
	j.mu.Lock()
	j.links++
	l.link = link{journal: j, number: j.links}
	j.mu.Unlock()
	relative, err := filepath.Rel(j.dir, l.dir)
	if err != nil {
		return err
	}
	if err := writeChecked(l.fs, l.link.linkedPath(), []byte(relative)); err != nil {
		return err
	}
	return writeChecked(l.fs, linkPath(l.dir), encodeFixed(linkFile{j.log.logID, l.link.number}))
}

// unlink makes a log that is being closed independent of its journal, if it has one.
func (l *Log) unlink() error {
	j := l.link.journal
	if j == nil {
		return nil
	}
	err := cmp.Or(j.log.usable(), l.syncCopied())
	if errors.Is(err, errCopiesDeleted) && !l.link.failed { // the log can still make its batches durable
		if err = nil; l.link.unsynced {
			err = l.sync(l.active.file, l.active.path)
		}
	}
	if err != nil {
		return err
	}
	return removeInOrder(l.fs, linkPath(l.dir), l.link.linkedPath())
}

// removeInOrder removes files durably, one after the other. It also syncs the folder of
// one that is gone, because a process may have been killed before it had done so.
func removeInOrder(fsys vfs.FS, paths ...string) error {
	for _, path := range paths {
		if err := fsys.Remove(path); err != nil && !absent(err) {
			return err
		}
		if err := fsys.SyncDir(filepath.Dir(path)); err != nil {
			return err
		}
	}
	return nil
}

// syncsEachBatch reports whether every batch is synced in its own segment as soon as it is written.
func (l *Log) syncsEachBatch() bool { return l.link.journal == nil }

// syncBatch makes the batch durable that was just written, in the journal if possible.
func (l *Log) syncBatch(frames [][]byte, size int) error {
	if j := l.link.journal; j != nil {
		if round := j.add(l, frames, size); round > 0 {
			l.link.unsynced = true
			return l.sync(copiedFile{l.active.file, j, round}, l.active.path)
		}
	}
	return l.syncActive()
}

// syncCopied syncs the batches that are durable only in the journal. The caller holds commitMu.
func (l *Log) syncCopied() error {
	if !l.link.unsynced {
		return nil
	}
	return l.syncActive()
}

// syncActive syncs the active segment. A failure ends the journal, too, because it may have the
// only copies. No log of a journal that has ended syncs, so a failed sync is never repeated (rule 9).
func (l *Log) syncActive() error {
	j := l.link.journal
	if j == nil {
		return l.sync(l.active.file, l.active.path)
	}
	if err := j.log.usable(); err != nil {
		return err
	}
	if err := l.sync(l.active.file, l.active.path); err != nil {
		l.link.failed = true // the journal keeps only its first error
		return j.fail(err)
	}
	l.link.unsynced = false
	return nil
}
