package engine

import (
	"context"
	"fmt"

	"paxos/internal/discovery"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/rebuilds"
	"paxos/vfs"
)

// newBytes returns the size that the new store will have.
func (r *rebuilder) newBytes(s *discovery.Source) int64 {
	if r.options.Witness {
		return 0
	}
	return rebuilds.CopyBytes(s.Bytes)
}

func (r *rebuilder) reserve() rebuilds.Reserve {
	return rebuilds.Reserve{Bytes: r.options.ReserveBytes, Percent: int64(r.options.ReservePercent)}
}

// claimRoom returns a refusal unless the folder can grow by that many bytes, beside the other rebuilds of its Host.
func (r *rebuilder) claimRoom(bytes int64) error {
	if err := r.claim.Set(bytes, r.reserve()); err != nil {
		return discovery.Refuse("%w", err)
	}
	return nil
}

// spaceMargin is the space for a new log, and for what a store writes between two calls of relieve.
const spaceMargin = 256 << 20

// lacksSpace reports whether the volume would be nearly full with that many more bytes.
func (r *rebuilder) lacksSpace(bytes int64) bool {
	return rebuilds.CheckFree(r.options.Dir, bytes+spaceMargin, r.reserve()) != nil
}

// relieve deletes old stores early if the volume is nearly full (invariant 2).
func (r *rebuilder) relieve(ctx context.Context) {
	if r.lacksSpace(0) {
		r.release(ctx)
	}
}

// release deletes the spare stores, and reports whether a peer has answered for all. It examines each again: an earlier release
// may have put it there, and the cluster may have been restored or put back since.
func (r *rebuilder) release(ctx context.Context) (done bool) {
	for _, spare := range rebuilds.Spares(r.options.Dir) {
		rescue := r.rescue()
		source, err := rescue.FindSource(ctx, func(*discovery.Source) error { return nil })
		var old discovery.Remains
		if err == nil {
			old, err = rescue.Examine(ctx, &source, spare)
		}
		switch {
		case err != nil:
			r.remind(ctx, fmt.Errorf("the old store in %s is not deleted yet", spare), err)
			return false
		case old.Covered && datadir.Judge(vfs.OS{}, spare, old.Identity.Store).Fit():
			r.deleteSpare(spare)
		default:
			r.options.Log.Warn("keeping the old store of a rebuild", "dir", spare, "error", rebuilds.Keep(r.options.Dir, spare))
		}
	}
	return true
}

func (r *rebuilder) deleteSpare(dir string) {
	if err := rebuilds.Delete(dir); err != nil {
		r.options.Log.Warn("cannot delete the old store of a rebuild", "error", err)
		return
	}
	r.options.Log.Info("deleted the old store of a rebuild", "dir", dir)
}
