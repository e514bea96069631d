package inspect

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/internal/folder/format"
	"paxos/storage"
	"paxos/vfs"
	"paxos/wal"
)

// readIdentity reads the file whose presence makes a folder a store. If the
// file is missing but other parts of a store exist, the store is damaged.
func (f *Folder) readIdentity() error {
	path := f.path(datadir.Identity)
	text, err := readSmall(path, format.MaxIdentityBytes)
	switch {
	case errors.Is(err, syscall.ENOTDIR):
		return fmt.Errorf("%w in %s: it is a file, not a folder", storage.ErrNotFormatted, f.dir)
	case errors.Is(err, fs.ErrNotExist) && !hasStore(f.dir):
		return f.noStoreError()
	case errors.Is(err, fs.ErrNotExist):
		f.damaged(path, -1, "the file is missing")
		return nil
	case errors.Is(err, fs.ErrPermission), diskread.IsOutage(err):
		return err
	}
	if err == nil {
		f.first.identity, err = storage.DecodeIdentity(text)
	}
	if err != nil {
		f.damaged(path, 0, "%v", err)
		return nil
	}
	f.first.whole = true
	return f.checkFormat()
}

func (f *Folder) checkFormat() error {
	if f.first.identity.Version == storage.FormatVersion {
		return nil
	}
	return fmt.Errorf("%w: %s has format %d, this program reads format %d: use the version that created it",
		storage.ErrForeign, f.dir, f.first.identity.Version, storage.FormatVersion)
}

// findIdentity looks for the identity in the database and then in the log,
// which contain copies. It does not report damage there; later reads do.
func (f *Folder) findIdentity() error {
	defer f.redirect(func(Finding) {})()
	take := func(id storage.Identity, where string) error {
		f.first.identity, f.first.found = id, where
		return errEnough
	}
	_ = f.values(format.BucketMeta, []byte(format.KeyIdentity), func(v stored) error {
		if id, err := storage.DecodeIdentity(v.value); err == nil && string(v.key) == format.KeyIdentity {
			return take(id, datadir.Database)
		}
		return errEnough
	})
	if f.first.found == "" {
		_ = f.eachEntry(wal.Position{}, func(e *LogEntry) error {
			if e.Kind == wal.KindRecord && e.Type == format.RecordFormatted && e.Detail == "" {
				return take(e.Identity, datadir.Log)
			}
			return nil
		})
	}
	if f.first.found == "" {
		return f.ctx.Err()
	}
	return f.checkFormat()
}

// Found returns the name of the file or folder that the identity was read from if its own
// file cannot be read. It returns "" if that file was read, or if the identity was not found.
func (f *Folder) Found() string { return f.first.found }

// noStoreError returns the error for a folder without a store. It names
// stores in subfolders, because users often specify the parent folder.
func (f *Folder) noStoreError() error {
	if verdict := datadir.Judge(regularFiles{}, f.dir, 0); verdict.Interrupted() {
		return verdict.Err
	}
	if _, err := os.Stat(f.dir); err != nil {
		return fmt.Errorf("%w in %s: %w", storage.ErrNotFormatted, f.dir, err)
	}
	stores := Stores(f.dir)
	if len(stores) == 0 {
		return fmt.Errorf("%w in %s: no file %q", storage.ErrNotFormatted, f.dir, datadir.Identity)
	}
	return fmt.Errorf("%w in %s, but there are %d in its subfolders: name one of them, for example %s",
		storage.ErrNotFormatted, f.dir, len(stores), stores[0])
}

// hasStore reports whether a folder holds a store or a part of one. It
// returns true if the user may not read the folder: opening it then
// fails with an error, while an omitted store would go unnoticed.
func hasStore(dir string) bool {
	for _, name := range []string{datadir.Identity, datadir.Database} {
		_, err := os.Stat(filepath.Join(dir, name))
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return true
		}
	}
	files, err := wal.Files(vfs.OS{}, filepath.Join(dir, datadir.Log))
	return len(files) > 0 || errors.Is(err, fs.ErrPermission)
}

// Stores returns the folders that hold stores: dir itself,
// or else its immediate subfolders, sorted by name. It omits the stores that a repair has staged or set aside.
func Stores(dir string) (stores []string) {
	if hasStore(dir) {
		return []string{dir}
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil
	}
	for _, e := range entries {
		ofRepair := e.Name() == datadir.Staged || datadir.KindOf(e.Name()) == datadir.Kept
		if path := filepath.Join(dir, e.Name()); !ofRepair && hasStore(path) {
			stores = append(stores, path)
		}
	}
	return stores
}
