package storage

import (
	"errors"
	"path/filepath"
	"syscall"

	"paxos/internal/folder/datadir"
)

// Names used by a repair in a store's folder; package recovery creates them. While the
// plan and the identity of the new store exist, the new store is the valid one, but it has
// not been moved into place yet.
const (
	RepairName      = datadir.Repair     // folder of a repair
	RepairPlanName  = datadir.PlanName   // in that folder; commits to the new store
	RepairStoreName = datadir.StagedName // in that folder; holds the new store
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
