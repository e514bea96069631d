package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"paxos/vfs"
	"paxos/wal"
)

// Writes and syncs of an open file succeed after the file was deleted, but no later start finds
// the data. So what a store reports is durable (rule 1) only while its files have their names.

// openedFile is a file or folder as it was when the store was opened.
type openedFile struct {
	path string
	info fs.FileInfo
}

// rememberFiles lets CheckFolder tell the database and the log from copies in their places.
func (s *Store) rememberFiles() {
	if _, onDisk := s.fs.(vfs.OS); !onDisk {
		return
	}
	for _, path := range []string{s.dbPath, s.logDir()} {
		if info, err := os.Stat(path); err == nil { // the database may be in memory
			s.opened = append(s.opened, openedFile{path: path, info: info})
		}
	}
}

// CheckFolder ends the store with ErrCorrupt if its folder, identity, database or the segment that it
// writes is no longer in place. Call it every few seconds. It leaves other errors to reads and writes.
//
// A node calls it 250 ms after a commit, and otherwise every second, or every 5 s if it hears no leader.
// A sleeping group calls it when it wakes.
func (s *Store) CheckFolder() error {
	if path := s.displacedFile(); path != "" {
		return s.firstErr.end(fmt.Errorf("%w: %s was deleted, moved or replaced while the store was open: move it back, or rebuild the store (docs/reference/recovery.md)",
			ErrCorrupt, path))
	}
	return nil
}

// displacedFile returns the path of a file that is no longer in place, or "" if there is none.
func (s *Store) displacedFile() string {
	missing := func(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) }
	for _, f := range s.opened {
		if info, err := os.Stat(f.path); missing(err) || err == nil && !os.SameFile(info, f.info) {
			return f.path
		}
	}
	s.logFrontMu.RLock() // otherwise the log could move on, and drop the segment
	defer s.logFrontMu.RUnlock()
	for _, path := range []string{filepath.Join(s.dir, IdentityName), wal.SegmentPath(s.logDir(), s.log.End().Segment)} {
		if _, err := s.fs.Size(path); missing(err) {
			return path
		}
	}
	return ""
}
