package apply

import (
	"fmt"
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/storage"
)

// Invariant: a database that is known not to belong to the store gets neither a command nor an image.
//
// Its position shows that only while it is ahead of the cluster's list (checkApplied). The list grows, so the
// store keeps a datadir.Refusal until it accepts a machine. A store from a backup begins with one.

// CheckRefusal returns ErrMachine if the store in dir refuses the machine's database. It must
// succeed before a Reader runs, and before the store is rebuilt. The machine must not be in use.
func CheckRefusal(dir string, m Machine) error {
	if m.Applied == nil {
		return nil
	}
	identity, _ := storage.ReadIdentity(dir) // without it, the refusal of any store counts
	refusal, err := datadir.ReadRefusal(dir, identity.Store)
	if err != nil || refusal == (datadir.Refusal{}) {
		return err
	}
	position := m.Applied()
	if !refusal.Covers(position) {
		return nil
	}
	reason := "it was ahead of the cluster at an earlier start"
	if refusal == datadir.RefuseUsed() {
		reason = "the store needs an empty database, as after a restored backup"
	}
	return fmt.Errorf("%w: its data, at position %d, belongs to another cluster: %s; move that data away; only if this store has produced it, delete the file %s instead",
		ErrMachine, position, reason, filepath.Join(dir, datadir.Refused))
}

// recordRefusal makes later starts refuse the machine at its present position.
func (r *Reader) recordRefusal() error {
	identity, err := storage.ReadIdentity(r.dir)
	if err != nil {
		return err
	}
	return datadir.RefuseAt(r.next.Load()).Write(r.dir, identity.Store)
}
