package engine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"paxos/engine/internal/apply"
	"paxos/internal/config"
	"paxos/internal/discovery"
	"paxos/internal/diskread"
	"paxos/internal/rebuilds"
	"paxos/internal/sys/platform"
	"paxos/storage"
	"paxos/vfs"
	"paxos/wal"
)

// Options.AutoRebuild has these steps: a peer reads its whole copy of the list; one decided change replaces
// the member by a new one at the same address; the old store is moved aside; and the node joins. Invariants:
//
//  1. A new store gets an id that no store has had (rule 10), from a majority. So it never founds a cluster.
//  2. The old store is deleted only if it is known to belong to that cluster, and a whole copy has just been read:
//     by this node, which has caught up, or by a peer, if the volume has no space for both stores.
//  3. No step relies on an earlier attempt. After a crash, the store is still unusable or
//     missing, or its member was removed, and the next attempt begins with the first step.

const (
	rebuildPause  = 500 * time.Millisecond // at least, between two attempts
	rebuildRemind = 30 * time.Second       // between two log lines about the wait

	// badBlockPatience is how long a start reads a bad block again before it gives the store up.
	badBlockPatience = 10 * time.Second
	// headSlice is how long it asks the peers for an unreadable head meanwhile, between two reads.
	headSlice = 2 * time.Second
)

// openRepaired is openStore, with the repairs that need peers before the node runs.
func (e *Engine) openRepaired(ctx context.Context, first config.Servers) error {
	o := &e.options
	r := &rebuilder{engine: e, options: o, first: first, patientUntil: time.Now().Add(badBlockPatience)}
	if !o.AutoRebuild {
		return r.open(ctx)
	}
	e.rebuilder = r
	if err := r.prepare(ctx); err != nil {
		return err
	}
	for {
		began := time.Now()
		cause := r.openUnmarked(ctx)
		if !needsRebuild(cause) || o.rebuilt && diskread.IsBadBlock(cause) { // a further new store would fail, too
			return cause
		}
		if r.mayPass(cause) && pause(ctx, rebuildPause) {
			continue
		}
		err := r.rebuild(ctx, cause)
		switch {
		case err == nil:
			continue
		case discovery.IsRefusal(err):
			rebuilds.Unmark(o.Dir)                  // an operator's next start is as without the option
			if errors.Is(cause, errMarkedDamaged) { // a block that could not be read may have returned
				if cause = r.open(ctx); cause == nil {
					return nil
				}
			}
			return fmt.Errorf("%w; not rebuilt: %w", cause, err)
		case errors.As(err, new(folderError)):
			return fmt.Errorf("rebuild the store in %s: %w", o.Dir, err)
		case errors.Is(cause, errMarkedDamaged):
			// The others may need its vote. watch continues the attempts.
			if cause = r.open(ctx); !needsRebuild(cause) {
				return cause
			}
		}
		r.remind(cause, err)
		if !pause(ctx, max(rebuildPause, time.Since(began))) {
			return fmt.Errorf("%w; not rebuilt: %w: %w", cause, err, context.Cause(ctx))
		}
	}
}

// needsRebuild reports whether a new store ends an error. That is not so for ErrDiverged:
// its cause is a bug, and the store may be the only one that is right.
func needsRebuild(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, ErrNoStore) || errors.Is(err, ErrNotVoting)
}

// expectsRebuild reports whether only a rebuild may create a store in the folder.
func (o *Options) expectsRebuild() bool { return o.AutoRebuild && rebuilds.Expected(o.Dir) }

// pause waits, and reports whether ctx has not ended.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// rebuilder repairs or replaces the store of an engine. Until the node runs, it may change the options.
type rebuilder struct {
	engine       *Engine
	options      *Options
	first        config.Servers
	remindAt     time.Time
	patientUntil time.Time // see badBlockPatience
}

// folderError is an error of the node's own disk, which ends the attempts.
type folderError struct{ error }

func (e folderError) Unwrap() error { return e.error }

var (
	errMarkedDamaged    = fmt.Errorf("%w: it has failed while it ran", ErrDamaged)
	errMarkedMismatched = fmt.Errorf("%w: the other members have stopped this store", ErrNotVoting)
)

func (r *rebuilder) rescue() *discovery.Rescue {
	return discovery.NewRescue(r.options.discovery(), r.first.ClusterID(r.options.Cluster))
}

// mayPass reports whether damage is a bad block that should be read again.
func (r *rebuilder) mayPass(damage error) bool {
	return diskread.IsBadBlock(damage) && time.Now().Before(r.patientUntil)
}

// open opens the store. If the values in its head are damaged, it first gets them from a peer.
func (r *rebuilder) open(ctx context.Context) error {
	for {
		damage := r.engine.openStore(ctx, r.first)
		if !errors.Is(damage, ErrDamaged) {
			return damage
		}
		readAgain := r.mayPass(damage)
		repaired, err := storage.RepairHead(storage.Options{Dir: r.options.Dir}, func(head []byte) error {
			r.options.Log.Warn("the head of the list is damaged; asking the peers for its values", "error", damage)
			if !readAgain {
				return r.rescue().RepairHead(ctx, head)
			}
			briefly, cancel := context.WithTimeout(ctx, headSlice)
			defer cancel()
			return r.rescue().RepairHead(briefly, head)
		})
		switch {
		case err != nil && readAgain && pause(ctx, rebuildPause):
			continue
		case err != nil:
			return fmt.Errorf("%w; not repaired from a peer: %w", damage, err)
		case !repaired:
			return damage
		}
		r.options.Log.Info("repaired the head of the list")
		return r.engine.openStore(ctx, r.first)
	}
}

// prepare cleans up after an earlier rebuild, and keeps Init and Join from formatting the folder of a node that has run before.
func (r *rebuilder) prepare(ctx context.Context) error {
	o := r.options
	if rebuilds.Interrupted(o.Dir) {
		folder, err := rebuilds.Lock(o.Dir)
		if err != nil {
			return fmt.Errorf("continue the rebuild in %s: %w", o.Dir, err)
		}
		if err := folder.Close(); err != nil {
			return err
		}
	}
	r.relieve(ctx) // a full disk may have ended the last process
	if _, err := storage.ReadIdentity(o.Dir); (o.Init || o.Join) && errors.Is(err, ErrNoStore) && r.rescue().StartedBefore(ctx) {
		return rebuilds.Expect(o.Dir)
	}
	return nil
}

// openUnmarked is open, unless the folder is known to need a rebuild.
func (r *rebuilder) openUnmarked(ctx context.Context) error {
	o := r.options
	creates := o.rebuilt || (o.Init || o.Join) && !o.expectsRebuild()
	switch _, err := storage.ReadIdentity(o.Dir); {
	case errors.Is(err, ErrNoStore) && !creates: // also for a member that is not among its Peers
		return err
	case rebuilds.Mismatched.IsSet(o.Dir):
		return errMarkedMismatched
	case rebuilds.Damaged.IsSet(o.Dir):
		return errMarkedDamaged
	}
	return r.open(ctx)
}

// findSource makes all checks that precede a change of the members.
func (r *rebuilder) findSource(ctx context.Context, rescue *discovery.Rescue, cause error) (source discovery.Source, err error) {
	o := r.options
	if err := rebuilds.CheckLimit(o.Dir, time.Now()); err != nil {
		return source, discovery.Refuse("%w", err)
	}
	if _, err := os.Stat(filepath.Join(o.Dir, storage.RepairName, storage.RepairPlanName)); err == nil {
		return source, discovery.Refuse("a repair was interrupted: run paxos repair on the folder again")
	}
	if source, err = rescue.FindSource(ctx); err != nil {
		return source, err
	}
	resumed := errors.Is(cause, ErrNoStore) && r.spares(&source).Recorded() // an earlier attempt has moved a covered store
	switch {
	case r.covered(rescue, &source, cause), resumed:
	case r.machineHasState():
		return source, discovery.Refuse("%w: its data is not known to belong to this cluster: remove it, or name the folder of its store", ErrMachine)
	case rebuilds.HasStore(o.Dir) && r.freeIsBelow(source.Bytes):
		return source, discovery.Refuse("the volume has no space for two stores, and this one is not known to belong to the cluster: move it away")
	}
	if err := rebuilds.CheckWritable(o.Dir); err != nil { // a dead disk must not change the members at each restart
		return source, folderError{err}
	}
	return source, nil
}

// machineHasState reports whether the machine keeps a state beyond the life of the store. One that runs must not be asked.
func (r *rebuilder) machineHasState() bool {
	applied := resolve(r.options.Machine).Applied
	return applied != nil && (r.engine.hasJoined() || applied() > 0)
}

// rebuild makes one attempt. After a success, the folder has no store, and the options make the node join.
func (r *rebuilder) rebuild(ctx context.Context, cause error) error {
	o := r.options
	logDir := filepath.Join(o.Dir, storage.LogName)
	unreadable := diskread.IsBadBlock(o.host.sharedJournal().Replay(logDir)) // a restart would not help then
	if !unreadable && errors.Is(wal.CheckUnlinked(vfs.OS{}, logDir), wal.ErrLinked) {
		return discovery.Refuse("the journal has a part of its log: restart the host")
	}
	folder, err := rebuilds.Lock(o.Dir)
	if err != nil {
		return folderError{err}
	}
	defer folder.Close()
	rescue := r.rescue()
	source, err := r.findSource(ctx, rescue, cause)
	if err != nil {
		return err
	}
	if err := apply.KeepMarker(o.Dir); err != nil {
		return folderError{err}
	}
	if err := rescue.Renew(ctx, &source, false); err != nil {
		return err
	}

	now := time.Now()
	aside := filepath.Join(o.Dir, rebuilds.BeforeName(now))
	if r.covered(rescue, &source, cause) {
		aside = r.spares(&source).Path(now)
	}
	log := o.Log
	if rebuilds.HasStore(o.Dir) {
		log = log.With("old_store", aside)
	}
	log.Warn("rebuilding the store as a new member", "cause", cause, "copy_at", source.Address)
	if err := folder.SetAside(now, aside); err != nil {
		return folderError{err}
	}
	if r.lacksSpace(source.Bytes) {
		r.delete(r.spares(&source))
	}
	o.Init = false
	o.Join = true
	o.Peers = append(o.Peers, source.Address) // the others may be unable to answer a join
	o.rebuilt = true
	return nil
}

// covered reports whether the old store is known to have only what the cluster of a source has decided.
func (r *rebuilder) covered(rescue *discovery.Rescue, source *discovery.Source, cause error) bool {
	if _, err := os.Stat(filepath.Join(r.options.Dir, storage.DivergedName)); err == nil || errors.Is(cause, ErrNotVoting) {
		return false
	}
	return rescue.Covers(source)
}

func (r *rebuilder) remind(cause, obstacle error) {
	if now := time.Now(); now.After(r.remindAt) {
		r.remindAt = now.Add(rebuildRemind)
		r.options.Log.Warn("the rebuild of the store waits for a majority with a whole copy", "cause", cause, "error", obstacle)
	}
}

func (r *rebuilder) spares(s *discovery.Source) rebuilds.Spares {
	return rebuilds.Spares{Dir: r.options.Dir, Cluster: s.Cluster, Founding: s.Origin.Founding}
}

// spaceMargin is the space for a new log, and for what a store writes between two calls of relieve.
const spaceMargin = 256 << 20

// lacksSpace reports whether the volume would be nearly full with that many more bytes.
func (r *rebuilder) lacksSpace(bytes int64) bool {
	return r.freeIsBelow(bytes + r.options.ReserveBytes + spaceMargin)
}

func (r *rebuilder) freeIsBelow(bytes int64) bool {
	volume, err := platform.Of(r.options.Dir).StatVolume(r.options.Dir)
	return err == nil && volume.Free < bytes
}

// relieve deletes old stores early if the volume is nearly full (invariant 2).
func (r *rebuilder) relieve(ctx context.Context) {
	if !rebuilds.HasSpares(r.options.Dir) || !r.lacksSpace(0) {
		return
	}
	if source, err := r.rescue().FindSource(ctx); err == nil {
		r.delete(r.spares(&source))
	}
}

func (r *rebuilder) delete(spares rebuilds.Spares) {
	deleted, err := spares.Delete()
	for _, dir := range deleted {
		r.options.Log.Info("deleted the old store of a rebuild", "dir", dir)
	}
	if err != nil {
		r.options.Log.Warn("cannot delete the old store of a rebuild", "error", err)
	}
}
