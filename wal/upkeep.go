package wal

import (
	"errors"
	"fmt"
	"slices"
)

// Prepare makes the next segment ready, from a spare file or a new one, so that Commit does not
// have to. It does nothing if a segment is ready or nothing was ever committed: an unused log has
// no large files. Call it from a separate goroutine when the end returned by Commit is in a new
// segment. An error is permanent for the log.
func (l *Log) Prepare() error {
	l.filesMu.Lock()
	defer l.filesMu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if len(l.segments) == 0 || l.firstReady() != nil {
		return nil
	}
	if err := l.checkActive(); err != nil { // the folder may be that of another log by now
		return l.fail(err)
	}
	if err := l.addSegment(Position{}); err != nil {
		return l.fail(err)
	}
	return nil
}

// nextSegment returns the prepared segment, or makes one.
func (l *Log) nextSegment() (*segment, error) {
	if s := l.firstReady(); s != nil {
		switch err := l.checkName(s); {
		case err == nil && l.take(s):
			return s, nil
		case errors.Is(err, errLookup):
			return nil, err
		}
	}
	l.filesMu.Lock() // waits for a concurrent Prepare
	defer l.filesMu.Unlock()
	if err := l.checkNames(); err != nil {
		return nil, err
	}
	if l.firstReady() == nil {
		if err := l.addSegment(Position{}); err != nil {
			return nil, err
		}
		l.mu.Lock()
		l.stats.Inline++
		l.mu.Unlock()
	}
	return l.takeReady(), nil
}

// addSegment makes the next segment ready, with resumes in its header. The caller holds filesMu.
func (l *Log) addSegment(resumes Position) error {
	id, spares := uint64(1), len(l.spares)
	if n := len(l.segments); n > 0 {
		id = l.segments[n-1].id + 1
	}
	s, err := l.makeSegment(id, resumes)
	if err != nil {
		return err
	}
	l.segments = append(l.segments, entry{id: id, size: s.size})
	l.mu.Lock()
	l.ready = append(l.ready, s)
	if len(l.spares) < spares {
		l.stats.Recycled++
	} else {
		l.stats.Created++
	}
	l.mu.Unlock()
	l.countFiles()
	return nil
}

// firstReady returns the next prepared segment, or nil if there is none.
func (l *Log) firstReady() *segment {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.ready) == 0 {
		return nil
	}
	return l.ready[0]
}

// take removes s from the prepared segments, and reports whether it was still the next one.
func (l *Log) take(s *segment) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.ready) == 0 || l.ready[0] != s {
		return false
	}
	l.ready = slices.Delete(l.ready, 0, 1)
	return true
}

// takeReady removes the next prepared segment, which must exist. The caller holds filesMu.
func (l *Log) takeReady() *segment {
	s := l.firstReady()
	l.take(s)
	return s
}

// DropBefore drops all segments before the one of p, which are kept as spare files or removed. It may
// run concurrently with Commit. A p after the end of the log is refused; any other error is permanent.
//
// The log does not record p. The caller must first store it durably, and pass it or a later position to
// the next [Open], which returns an ErrCorrupt for a position in a dropped segment. That position must be
// the end of a batch: Open refuses the position of a record within one.
func (l *Log) DropBefore(p Position) error {
	l.filesMu.Lock()
	defer l.filesMu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if end := l.End(); end.Less(p) {
		return fmt.Errorf("wal: drop before %v: the log ends at %v", p, end)
	}
	n := 0
	for n < len(l.segments) && l.segments[n].id < p.Segment {
		n++
	}
	if n == 0 {
		return nil
	}
	if err := l.checkActive(); err != nil { // the folder may be that of another log by now
		return l.fail(err)
	}
	if err := l.recycle(l.segments[:n]); err != nil {
		return l.fail(err)
	}
	l.segments = slices.Delete(l.segments, 0, n)
	l.countFiles()
	return nil
}

// FreeSpares removes all spare files but one, for a disk that is nearly full. It
// does not block if there are no more. An error is permanent for the log.
func (l *Log) FreeSpares() error {
	if l.Stats().Spares <= 1 {
		return nil
	}
	l.filesMu.Lock()
	defer l.filesMu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	defer l.countFiles()
	for ; len(l.spares) > 1; l.spares = l.spares[1:] {
		path := filePath(l.dir, l.spares[0].id, kindSpare)
		if err := l.fs.Remove(path); err != nil && !absent(err) {
			return l.fail(fmt.Errorf("wal: remove %s: %w", path, err))
		}
	}
	return nil
}

// recycle turns segments into spare files, or removes them. The renames are
// durable before a file is reused. A segment that is gone already is no loss.
func (l *Log) recycle(old []entry) error {
	spares := l.spares
	for _, e := range old {
		path := filePath(l.dir, e.id, kindSegment)
		if len(spares) >= l.keepRecycled || e.size != l.segmentBytes {
			if err := l.fs.Remove(path); err != nil && !absent(err) {
				return fmt.Errorf("wal: remove %s: %w", path, err)
			}
			continue
		}
		switch err := l.fs.Rename(path, filePath(l.dir, e.id, kindSpare)); {
		case err == nil:
			spares = append(spares, e)
		case !absent(err):
			return fmt.Errorf("wal: rename %s to a spare: %w", path, err)
		}
	}
	if err := l.syncDir(); err != nil {
		return err
	}
	l.spares = spares
	return nil
}

// removeLeftovers cleans up after a crash. It removes incomplete files, and spare files that exceed the
// limit or have another size, and retires the segments in before. It always syncs the folder,
// because renames of an earlier process may not be durable yet.
func (l *Log) removeLeftovers(f folder, before []entry) error {
	for _, kind := range []string{kindNew, kindSpare} {
		for _, e := range f[kind] {
			if kind == kindSpare && e.size == l.segmentBytes && len(l.spares) < l.keepRecycled {
				l.spares = append(l.spares, e)
				continue
			}
			path := filePath(l.dir, e.id, kind)
			if err := l.fs.Remove(path); err != nil {
				return fmt.Errorf("wal: remove %s: %w", path, err)
			}
		}
	}
	return l.recycle(before)
}
