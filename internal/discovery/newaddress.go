package discovery

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/storage"
	"paxos/vfs"
)

// WriteMoved records the new address of the member with the store in dir. The
// caller holds the lock of the folder.
func WriteMoved(dir, address string) error {
	id, err := storage.ReadIdentity(dir)
	if err != nil {
		return err
	}
	text, err := json.Marshal(datadir.Move{Store: id.Store, Address: address})
	if err != nil {
		return err
	}
	return vfs.Replace(vfs.OS{}, filepath.Join(dir, datadir.Moved), append(text, '\n'))
}

// ReadMoved returns the address recorded for the store in dir, or "" if there is none. It ignores
// the record of another store, which remains if the folder was copied or formatted again.
func ReadMoved(dir string) (address string, err error) {
	m, err := datadir.ReadMove(vfs.OS{}, dir)
	if err != nil || m.Store == 0 {
		return "", err
	}
	id, err := storage.ReadIdentity(dir)
	if err != nil || id.Store != m.Store {
		return "", err
	}
	return m.Address, nil
}

// RemoveMoved removes the record. Call it when the cluster knows the address.
func RemoveMoved(dir string) error {
	if err := (vfs.OS{}).Remove(filepath.Join(dir, datadir.Moved)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return vfs.OS{}.SyncDir(dir)
}
