package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"paxos/vfs"
)

// Errors for a store that looks intact, but that its peers have shown to be unfit.
var (
	// ErrDiverged is returned for the store of a server that has another state than a majority.
	ErrDiverged = errors.New("this replica differs from a majority")
	// ErrOutdated is returned for a store that is behind what a peer has seen of it. It matches ErrCorrupt.
	ErrOutdated = fmt.Errorf("%w: it is an older copy, and has lost promises or votes", ErrCorrupt)
)

// The names of the files that mark such stores. A mark contains the store's
// identity, so it has no effect on a later store in the same folder.
const (
	DivergedName = "diverged"
	OutdatedName = "outdated"
)

// MarkDiverged makes Open refuse this store from now on. Otherwise a supervisor that
// restarts the server would bring the wrong state back.
func (s *Store) MarkDiverged() error { return s.mark(DivergedName) }

// MarkOutdated makes Open refuse this store from now on. Otherwise it would
// vote after a restart, if the peer that has seen more of it is down by then.
func (s *Store) MarkOutdated() error { return s.mark(OutdatedName) }

func (s *Store) mark(name string) error {
	return vfs.Replace(s.fs, filepath.Join(s.dir, name), s.identity.encode())
}

// refuseMarked returns an error that matches reason if the store has the mark with that name.
func (s *Store) refuseMarked(name string, reason error) error {
	path := filepath.Join(s.dir, name)
	marked, err := readFile(s.fs, path, MaxIdentityBytes)
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && !bytes.Equal(marked, s.identity.encode()):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("%w, as the file %s records: keep the folder, and rebuild the store (docs/reference/recovery.md)", reason, path)
}
