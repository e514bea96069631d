package storage

import (
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/vfs"
)

// Errors for a store that looks intact, but that its peers have shown to be unfit.
var (
	// ErrDiverged is returned for the store of a server that has another state than a majority.
	ErrDiverged = datadir.ErrDiverged
	// ErrOutdated is returned for a store that is behind what a peer has seen of it. It matches ErrCorrupt.
	ErrOutdated = datadir.ErrOutdated
)

// The names of the files that mark such stores. A mark contains the store's
// identity, so it has no effect on a later store in the same folder.
const (
	DivergedName = datadir.DivergedFile
	OutdatedName = datadir.OutdatedFile
)

// MarkDiverged makes Open refuse this store from now on. Otherwise a supervisor that
// restarts the server would bring the wrong state back.
func (s *Store) MarkDiverged() error { return s.mark(DivergedName) }

// MarkOutdated makes Open refuse this store from now on. Otherwise it would
// vote after a restart, if the peer that has seen more of it is down by then.
func (s *Store) MarkOutdated() error { return s.mark(OutdatedName) }

func (f *storeFiles) mark(name string) error {
	return vfs.Replace(f.fs, filepath.Join(f.dir, name), f.identity.encode())
}
