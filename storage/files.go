package storage

import (
	"path/filepath"

	"paxos/vfs"
)

// storeFiles says where the files of a store are, and whose they are. That is all it takes to check and decode
// the values in a transaction (values.go), and to write a note (notes.go). None of its methods ends the store.
//
// It needs no lock: its fields do not change once the store is open.
type storeFiles struct {
	fs       vfs.FS
	dir      string
	dbPath   string
	identity Identity // zero until it is known
}

func newStoreFiles(fsys vfs.FS, dir string, id Identity) *storeFiles {
	return &storeFiles{fs: fsys, dir: dir, dbPath: filepath.Join(dir, DatabaseName), identity: id}
}

func (f *storeFiles) logDir() string { return filepath.Join(f.dir, LogName) }

func (f *storeFiles) logReader() Log { return Log{FS: f.fs, Dir: f.dir} }
