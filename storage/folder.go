package storage

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"paxos/internal/folder/datadir"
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
	if _, onDisk := s.files.fs.(vfs.OS); !onDisk {
		return
	}
	for _, path := range []string{s.files.dbPath, s.files.logDir()} {
		if info, err := os.Stat(path); err == nil { // the database may be in memory
			s.opened = append(s.opened, openedFile{path: path, info: info})
		}
	}
}

// CheckFolder ends the store with ErrCorrupt if its folder, identity, database or the segment that it
// writes is no longer in place. Call it every few seconds. It leaves other errors to reads and writes.
// It reports the deletion of an earlier segment to Options.OnDamage, once.
//
// A node calls it 250 ms after a commit, and otherwise every second, or every 5 s if it hears no leader.
// A sleeping group calls it when it wakes.
func (s *Store) CheckFolder() error {
	if path := s.displacedFile(); path != "" {
		return s.firstErr.end(fmt.Errorf("%w: %s was deleted, moved or replaced while the store was open; %s", ErrCorrupt, path, datadir.DisplacedRemedy))
	}
	if err := s.log.CheckNames(); err != nil {
		return s.firstErr.fail("check the files of the log", err)
	}
	s.DB.noticeDeleted(s.log.LastDeleted())
	return nil
}

// noticeDeleted handles the deletion of segment n, once. Open refuses a log with a gap, even if no value is in it. So all
// values up to the gap become due to move to the database; see firstAllowed. The move meets those that are lost, which are then repaired.
func (d *Database) noticeDeleted(n uint64) {
	if d.reader.onDamage != nil && n > d.front.deleted.Load() {
		d.front.deleted.Store(n)
		missing := fmt.Errorf("%w: %s is missing", ErrCorrupt, wal.SegmentPath(d.files.logDir(), n))
		_ = d.reader.partError(Part{Kind: PartCheckpoint}, "check the files of the log", missing)
	}
}

// displacedFile returns the path of a file that is no longer in place, or "" if there is none.
func (s *Store) displacedFile() string {
	for _, f := range s.opened {
		if info, err := os.Stat(f.path); datadir.IsAbsent(err) || err == nil && !os.SameFile(info, f.info) {
			return f.path
		}
	}
	path := filepath.Join(s.files.dir, datadir.Identity)
	if _, err := s.files.fs.Size(path); datadir.IsAbsent(err) {
		return path
	}
	return ""
}
