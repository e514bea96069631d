package storage

import (
	"errors"
	"path/filepath"
	"syscall"

	"paxos/internal/folder/datadir"
)

// refuseInterrupted returns an error if the replacement of a store must be finished first, even in an empty folder.
func refuseInterrupted(o Options) error {
	if verdict := datadir.Judge(o.FS, o.Dir, 0); verdict.Interrupted() {
		return verdict.Err
	}
	if _, err := o.FS.Size(filepath.Join(o.Dir, IdentityName)); errors.Is(err, syscall.ENOTDIR) {
		return notFolderError(o)
	}
	return nil
}
