package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"paxos/vfs"
)

// Writes and syncs of an open file succeed after the file was deleted, but no later Open finds the data.
//
// Invariant: a segment has its name when it gets its first batch, and the log
// does not continue after a segment that has lost its name since.

// errLookup marks an error that does not show whether a file has its name.
var errLookup = errors.New("wal: look up a file")

// errCopiesDeleted ends a journal whose active segment has lost its name. It is not an ErrCorrupt, because the logs are intact.
var errCopiesDeleted = fmt.Errorf("wal: a segment of the journal was deleted, moved or replaced: %w", fs.ErrNotExist)

// CheckNames ends the log if a file that its newest batches need was deleted, moved or replaced. For the segment
// that is being written, the error is an ErrCorrupt. For a file of the journal, it matches fs.ErrNotExist, and
// nothing is lost if the log is closed. A prepared segment is made again. SyncEnd includes this check.
func (l *Log) CheckNames() error {
	l.filesMu.Lock()
	defer l.filesMu.Unlock()
	// A log that writes nothing outlasts a volume that does not answer for a moment.
	if err := l.checkNames(); err != nil && !errors.Is(err, errLookup) {
		return l.fail(err)
	}
	return l.usable()
}

// checkNames is CheckNames, but leaves it to the caller to end the log. The caller holds filesMu.
func (l *Log) checkNames() error {
	if err := l.usable(); err != nil {
		return err
	}
	// First: if the whole folder was replaced, no segment must be made in the other one.
	if err := l.checkActive(); err != nil {
		return err
	}
	if err := l.checkLinkFiles(); err != nil {
		return err
	}
	return l.renewReady()
}

// LastDeleted returns the last segment before the one of End whose file is gone, although the
// log has not dropped it. It returns 0 if there is none, or if the folder cannot be listed.
func (l *Log) LastDeleted() uint64 {
	l.filesMu.Lock()
	defer l.filesMu.Unlock()
	names, err := l.fs.List(l.dir)
	if err != nil {
		return 0
	}
	end := l.End().Segment
	for _, e := range slices.Backward(l.segments) {
		if _, found := slices.BinarySearch(names, filePath("", e.id, kindSegment)); !found && e.id < end {
			return e.id
		}
	}
	return 0
}

// checkActive is checkName for the active segment. The caller holds commitMu or filesMu, so it is not dropped meanwhile.
func (l *Log) checkActive() error {
	l.mu.Lock()
	s := l.active
	l.mu.Unlock()
	if s == nil {
		return nil
	}
	err := l.checkName(s)
	if l.ofJournal && errors.Is(err, ErrCorrupt) {
		return fmt.Errorf("%w: %s", errCopiesDeleted, s.path)
	}
	return err
}

// checkLinkFiles returns an error if a replay of the journal would no longer find the log.
func (l *Log) checkLinkFiles() error {
	if l.link.journal == nil {
		return nil
	}
	for _, path := range []string{linkPath(l.dir), l.link.linkedPath(), filepath.Join(l.link.journal.dir, journalStartName)} {
		if _, err := l.fs.Size(path); absent(err) {
			return fmt.Errorf("wal: a file of the journal was deleted while the log was open: %w", err)
		} else if err != nil {
			return fmt.Errorf("%w: %w", errLookup, err)
		}
	}
	return nil
}

// renewReady makes the prepared segments again that have lost their names. The caller holds filesMu.
func (l *Log) renewReady() error {
	l.mu.Lock()
	ready := slices.Clone(l.ready)
	l.mu.Unlock()
	for _, s := range ready {
		err := l.checkName(s)
		if errors.Is(err, ErrCorrupt) {
			err = l.renew(s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// renew replaces a prepared segment. The caller holds filesMu.
func (l *Log) renew(lost *segment) error {
	// Meanwhile Commit finds no segment, and so waits for filesMu.
	l.mu.Lock()
	ready := l.ready
	l.ready = nil
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.ready = ready
	}()
	i := slices.Index(ready, lost)
	if i < 0 { // Commit has taken it, so the next check is for the active segment
		return nil
	}
	_ = lost.file.Close() // it has no batches. First, because that frees its space
	s, err := l.makeSegment(lost.id, lost.resumes)
	if err != nil {
		_ = closeSegments(slices.Delete(ready, i, i+1)) // Commit must not continue after a gap
		ready = nil
		return err
	}
	ready[i] = s
	l.segments[s.id-l.segments[0].id].size = s.size
	l.countFiles()
	return nil
}

// checkName returns an ErrCorrupt if the path of an open segment names no file, or another one.
func (l *Log) checkName(s *segment) (err error) {
	var found fs.FileInfo
	if s.info == nil {
		_, err = l.fs.Size(s.path)
	} else {
		found, err = os.Stat(s.path)
	}
	switch {
	case absent(err), found != nil && !os.SameFile(found, s.info):
		return corrupt(s.path, 0, "the segment was deleted, moved or replaced while the log was open")
	case err != nil:
		return fmt.Errorf("%w: %w", errLookup, err)
	}
	return nil
}

// identify returns what tells an open file from a copy of it, or nil if the file system does not show that.
func identify(fsys vfs.FS, file vfs.File) fs.FileInfo {
	if _, onDisk := fsys.(vfs.OS); !onDisk {
		return nil
	}
	info, _ := file.(interface{ Stat() (fs.FileInfo, error) }).Stat() // without it, only the name is checked
	return info
}
