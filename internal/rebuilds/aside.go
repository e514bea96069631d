package rebuilds

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/diskread"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

// Invariant: after a crash at any step and the next Lock, all parts of the old store are in one folder.

// parts are what belongs to a store. Its other files have its id, so they mean nothing to the next one.
// The database is first: without it, what remains is refused.
var parts = []string{storage.DatabaseName, storage.LogName, storage.DivergedName, storage.OutdatedName, storage.FoundingName, storage.IdentityName}

// HasStore reports whether a data folder has any part of a store.
func HasStore(dir string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return mayExist(filepath.Join(dir, part)) })
}

// Folder is a locked data folder. Close releases it.
type Folder struct {
	io.Closer
	dir    string
	rename func(from, to string) error // tests make it fail
}

func movingPath(dir string) string { return filepath.Join(dir, Name, "moving") }

// Interrupted reports whether a data folder needs a Lock before its store is opened.
func Interrupted(dir string) bool { return mayExist(movingPath(dir)) }

// Lock locks a data folder, which it creates if necessary, and undoes an interrupted move.
func Lock(dir string) (*Folder, error) {
	if err := (vfs.OS{}).MkdirAll(dir); err != nil {
		return nil, err
	}
	lock, err := vfs.OS{}.Lock(filepath.Join(dir, storage.LockName))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%w: %s", storage.ErrLocked, dir)
	}
	if err != nil {
		return nil, err
	}
	f := &Folder{Closer: lock, dir: dir, rename: Rename}
	if err := f.undo(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Rename moves a file or folder durably, also to another folder.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(vfs.OS{}.SyncDir(filepath.Dir(to)), vfs.OS{}.SyncDir(filepath.Dir(from)))
}

func (f *Folder) undo() error {
	moving := movingPath(f.dir)
	if found, err := diskread.Exists(moving); !found {
		return err
	}
	for _, part := range parts {
		moved, movedErr := diskread.Exists(filepath.Join(moving, part))
		inPlace, placeErr := diskread.Exists(filepath.Join(f.dir, part))
		if err := cmp.Or(movedErr, placeErr); err != nil {
			return err
		}
		if moved && inPlace { // an operator has put another store there
			return f.rename(moving, filepath.Join(f.dir, BeforeName(time.Now())))
		}
	}
	for _, part := range slices.Backward(parts) {
		if err := f.movePart(part, moving, f.dir); err != nil {
			return err
		}
	}
	return os.Remove(moving)
}

func (f *Folder) movePart(part, from, to string) error {
	if found, err := diskread.Exists(filepath.Join(from, part)); !found {
		return err
	}
	return f.rename(filepath.Join(from, part), filepath.Join(to, part))
}

// SetAside counts a rebuild, and moves the store to the folder to, unless there is no store.
func (f *Folder) SetAside(now time.Time, to string) error {
	// The count comes first, so that the limit also ends attempts that fail at a later step.
	if err := Record(f.dir, now); err != nil || !HasStore(f.dir) {
		return err
	}
	Unmark(f.dir)
	if err := storage.RemoveMoved(f.dir); err != nil { // the cluster has the address, and the file may be what is damaged
		return err
	}
	moving := movingPath(f.dir)
	if err := (vfs.OS{}).MkdirAll(moving); err != nil {
		return err
	}
	for _, part := range parts {
		if err := f.movePart(part, f.dir, moving); err != nil {
			return err
		}
	}
	return f.rename(moving, to) // the commit point
}

// Spares are the old stores in a data folder that are known to have only what one cluster has decided. After
// a restore or a new founding, the folder serves another cluster, whose Spares do not include them.
type Spares struct {
	Dir      string
	Cluster  protocol.ClusterID
	Founding protocol.FoundingID
}

// Path returns the folder for the old store of a rebuild.
func (s Spares) Path(at time.Time) string {
	return filepath.Join(recordPath(s.Dir, at), fmt.Sprintf("%s-%s", s.Cluster, s.Founding))
}

// Recorded reports whether there is such a store, or was.
func (s Spares) Recorded() bool {
	return slices.ContainsFunc(Times(s.Dir), func(at time.Time) bool { return exists(s.Path(at)) })
}

// HasSpares reports whether a data folder has Spares of any cluster.
func HasSpares(dir string) bool {
	return slices.ContainsFunc(Times(dir), func(at time.Time) bool {
		record := recordPath(dir, at)
		names, _ := vfs.OS{}.List(record) // what cannot be listed cannot be deleted
		return slices.ContainsFunc(names, func(name string) bool { return HasStore(filepath.Join(record, name)) })
	})
}

// Delete deletes the stores, and returns their folders, which stay. The caller knows of a whole copy of the cluster's list.
func (s Spares) Delete() (deleted []string, err error) {
	for _, at := range Times(s.Dir) {
		path := s.Path(at)
		if !HasStore(path) {
			continue
		}
		// A database that has failed in this process stays mapped, which would keep its disk space.
		database := filepath.Join(path, storage.DatabaseName)
		if info, err := os.Lstat(database); err == nil && info.Mode().IsRegular() {
			_ = os.Truncate(database, 0) // otherwise the space returns when the process ends
		}
		for _, part := range parts {
			if err := os.RemoveAll(filepath.Join(path, part)); err != nil {
				return deleted, err
			}
		}
		deleted = append(deleted, path)
	}
	return deleted, nil
}
