package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/vfs"
)

// Reserve returns the id that the store in o.Dir will have if it is formatted with Options.Bindings. Until then, each call for the
// same o.Want returns the same id. The error matches ErrForeign or ErrCorrupt if the folder has a store, or data of one.
func Reserve(o Options) (protocol.StoreID, error) {
	id, err := inEmptyFolder(o, func(o Options) (Identity, error) {
		if err := refuseStored(o); err != nil {
			return Identity{}, err
		}
		id, err := readReserved(o)
		if errors.Is(err, ErrNotFormatted) {
			id = o.Want
			id.Store = o.RandomStore()
		} else if err != nil {
			return id, err
		}
		return id, vfs.Replace(o.FS, filepath.Join(o.Dir, datadir.Reserved), id.encode()) // what is visible need not be durable
	})
	return id.Store, err
}

// readReserved returns the identity that is reserved for o.Want, or ErrNotFormatted.
func readReserved(o Options) (Identity, error) {
	data, err := readFile(o.FS, filepath.Join(o.Dir, datadir.Reserved), format.MaxIdentityBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Identity{}, err
	}
	id, err := DecodeIdentity(data)
	if err != nil || id.check(o.Want, o.Dir) != nil {
		return Identity{}, fmt.Errorf("%w in %s, and none is reserved", ErrNotFormatted, o.Dir)
	}
	return id, nil
}

// chooseIdentity returns the identity of a new store, and the function that writes its file.
func chooseIdentity(o Options) (id Identity, commit func() error, err error) {
	path := filepath.Join(o.Dir, datadir.Identity)
	if len(o.Bindings) == 0 {
		id = o.Want
		id.Store = o.RandomStore()
		return id, func() error { return vfs.Replace(o.FS, path, id.encode()) }, nil
	}
	id, err = readReserved(o)
	if err == nil && !slices.Contains(o.Bindings, protocol.StoreBinding{Acceptor: id.ID, Store: id.Store}) {
		err = fmt.Errorf("%w: %s is reserved for %s, which is not one of the founders", ErrForeign, o.Dir, id)
	}
	return id, func() error {
		return cmp.Or(o.FS.Rename(filepath.Join(o.Dir, datadir.Reserved), path), o.FS.SyncDir(o.Dir))
	}, err
}
