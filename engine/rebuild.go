package engine

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/apply"
	"paxos/internal/core/meeting"
	"paxos/internal/discovery"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/sys/config"
	"paxos/internal/sys/httpx"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
	"paxos/wal"
)

// Options.AutoRebuild has these steps: a peer reads its whole copy of the list; one decided change replaces
// the member by a new one at the same address; the old store is moved aside; and the node joins. Invariants:
//
//  1. A new store gets an id that no store has had (rule 10), from a majority. So it never founds a cluster.
//  2. An old store is deleted only if it is merely damaged, that cluster has applied what can be read of it, and
//     a peer has just read its whole copy. The new store must have caught up, too, unless it needs the space.
//  3. No step relies on an earlier attempt. After a crash, the store is still unusable or
//     missing, or its member was removed, and the next attempt begins with the first step.

// rebuildRemind is the time between two log lines about the wait for a rebuild.
const rebuildRemind = 30 * time.Second

// needsRebuild reports whether a new store ends an error. That is not so for ErrDiverged:
// its cause is a bug, and the store may be the only one that is right.
func needsRebuild(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, ErrNoStore) || errors.Is(err, ErrNotVoting)
}

// expectsRebuild reports whether only a rebuild may create a store in the folder.
func (o *Options) expectsRebuild() bool { return o.AutoRebuild && datadir.HadStore(o.Dir) }

// rebuilder replaces the store of an engine. The starter uses it until the node runs, and then watch does.
type rebuilder struct {
	engine   *Engine
	options  *Options
	first    config.Servers
	claim    *rebuilds.Claim    // counts for the other groups of a Host; nil without Options.AutoRebuild
	sources  []discovery.Source // the peer that has helped with each rebuild of this start; final once the node runs
	remindAt time.Time
}

// folderError is an error of the node's own disk, which ends the attempts.
type folderError struct{ error }

func (e folderError) Unwrap() error { return e.error }

// storeID returns 0 if the identity cannot be read.
func (r *rebuilder) storeID() protocol.StoreID {
	identity, _ := storage.ReadIdentity(r.options.Dir)
	return identity.Store
}

func (r *rebuilder) verdict() datadir.Verdict {
	return datadir.Judge(vfs.OS{}, r.options.Dir, r.storeID())
}

// rebuilt reports whether this start has replaced the node's member, and moved its store aside.
func (r *rebuilder) rebuilt() bool { return len(r.sources) > 0 }

// attempt returns how the store is opened next: as the options ask, until it has been rebuilt.
func (r *rebuilder) attempt() attempt {
	a := attempt{first: r.first, creation: r.options.creation(), discovery: r.options.discovery()}
	for _, source := range r.sources {
		// The node joins, even with Init (invariant 1). Its old member is gone, so it waits as long as that takes.
		a.creation = byRebuild
		a.discovery.Join = true
		a.discovery.Patient = true
		// It joins only the source's cluster, and asks the source, too: the others may be unable to answer a join.
		a.discovery.Source = meeting.Card{Cluster: source.Cluster, Founding: source.Origin.Founding}
		a.discovery.Peers = append(slices.Clip(a.discovery.Peers), source.Address)
	}
	return a
}

func (r *rebuilder) rescue() *discovery.Rescue {
	return discovery.NewRescue(r.attempt().discovery, r.first.ClusterID(r.options.Cluster))
}

// rebuildPlan is what the checks before a rebuild have found.
type rebuildPlan struct {
	source discovery.Source
	old    discovery.Remains
	spare  bool // the old store may be deleted (invariant 2)
}

// plan makes all checks that precede a change of the members.
func (r *rebuilder) plan(ctx context.Context, rescue *discovery.Rescue, cause error) (p rebuildPlan, err error) {
	o := r.options
	if err := cmp.Or(rebuilds.CheckLimit(o.Dir, time.Now()), rebuilds.CheckMovable(o.Dir)); err != nil {
		return p, discovery.Refuse("%w", err)
	}
	if !r.engine.hasJoined() { // otherwise open has checked it. A new store would not know of the refusal
		if err := apply.CheckRefusal(o.Dir, resolve(o.Machine)); errors.Is(err, ErrMachine) {
			return p, discovery.Refuse("%w", err)
		} else if err != nil {
			return p, folderError{err}
		}
	}
	oldBytes := rebuilds.StoreBytes(o.Dir)
	p.source, err = rescue.FindSource(ctx, func(s *discovery.Source) error {
		return cmp.Or(rescue.CheckMember(s), r.claimRoom(r.newBytes(s)-oldBytes)) // the best case, before a peer does any work
	})
	if err != nil {
		return p, err
	}
	if p.old, err = rescue.Examine(ctx, &p.source, o.Dir); err != nil {
		return p, err
	}
	verdict := datadir.Judge(vfs.OS{}, o.Dir, p.old.Identity.Store)
	if r.storeID() == 0 { // the cause may be the mark of an earlier store
		cause = verdict.Err
	}
	if errors.Is(cause, ErrNotVoting) {
		p.old = discovery.Remains{Identity: p.old.Identity}
	}
	// The store of a former member is an older copy, unless its own rebuild has removed that member.
	merelyDamaged := verdict.State == datadir.Failed || verdict.State == datadir.Unmarked && !p.old.Former
	p.spare = merelyDamaged && p.old.Covered && !errors.Is(cause, storage.ErrOutdated)

	if !p.old.Covered && !r.resumes(&p.source) && r.machineMayExceed(p.old.Shared) {
		return p, discovery.Refuse("%w: its data is not known to belong to this cluster: name the folder of its store, or remove that data and any file %s",
			ErrMachine, filepath.Join(o.Dir, datadir.Restored))
	}
	if p.spare {
		return p, nil
	}
	return p, r.claimRoom(r.newBytes(&p.source))
}

// renew makes the others replace this node's member, if all checks pass.
func (r *rebuilder) renew(ctx context.Context, cause error) (p rebuildPlan, err error) {
	dir := r.options.Dir
	defer func() {
		if err != nil {
			r.claim.Release()
		}
	}()
	rescue := r.rescue()
	if p, err = r.plan(ctx, rescue, cause); err != nil {
		return p, err
	}
	if err = rebuilds.CheckWritable(dir); err == nil && p.spare {
		err = datadir.Failed.Set(dir, p.old.Identity.Store) // the next attempt would take it for an older copy
	}
	if err != nil {
		return p, folderError{err}
	}
	running := r.engine.hasJoined()
	if running {
		r.engine.members.SetUnfit(true)
		defer r.engine.members.SetUnfit(false)
	}
	return p, rescue.Renew(ctx, &p.source, running)
}

// resumes reports whether an earlier attempt has emptied the folder of a store of the source's cluster.
func (r *rebuilder) resumes(s *discovery.Source) bool {
	dir := r.options.Dir
	return !datadir.HasStore(dir) && slices.ContainsFunc(rebuilds.Times(dir), func(at time.Time) bool {
		_, err := os.Stat(filepath.Join(dir, rebuilds.SpareName(at, s.Cluster, s.Origin.Founding)))
		return err == nil
	})
}

// machineMayExceed reports whether the machine may keep a state of more than that many entries. One that runs must not be asked.
func (r *rebuilder) machineMayExceed(entries uint64) bool {
	applied := resolve(r.options.Machine).Applied
	return applied != nil && (r.engine.hasJoined() || applied() > entries)
}

// rebuild tries once to replace the store. After a success, the folder has no store, and the next attempt joins.
func (r *rebuilder) rebuild(ctx context.Context, cause error) error {
	o := r.options
	logDir := filepath.Join(o.Dir, datadir.Log)
	unreadable := diskread.IsBadBlock(o.host.sharedJournal().Replay(logDir)) // a restart would not help then
	if !unreadable && errors.Is(wal.CheckUnlinked(vfs.OS{}, logDir), wal.ErrLinked) {
		return discovery.Refuse("the journal has a part of its log: restart the host")
	}
	folder, err := rebuilds.Lock(o.Dir)
	if err != nil {
		return folderError{err}
	}
	defer folder.Close()
	p, err := r.renew(ctx, cause)
	if err != nil {
		return err
	}
	aside, err := r.setAside(folder, &p)
	if err != nil {
		return folderError{err}
	}
	log := o.Log
	if aside != "" {
		log = log.With("old_store", filepath.Join(o.Dir, aside))
	}
	log.Warn("rebuilding the store as a new member", "cause", datadir.Automatic.Err(cause), "copy_at", p.source.Address)
	if p.spare && r.lacksSpace(r.newBytes(&p.source)) {
		r.deleteSpare(filepath.Join(o.Dir, aside))
	}
	r.sources = append(r.sources, p.source)
	return nil
}

// setAside empties the folder, and returns the subfolder with the old store, if there was one.
func (r *rebuilder) setAside(folder *rebuilds.Folder, p *rebuildPlan) (aside string, err error) {
	dir := r.options.Dir
	now := time.Now()
	spare := rebuilds.SpareName(now, p.source.Cluster, p.source.Origin.Founding)
	aside = rebuilds.BeforeName(now)
	// The count comes first, so that the limit also ends attempts that fail at a later step.
	switch err = rebuilds.Record(dir, now); {
	case p.spare:
		aside = spare
	case err == nil && (p.old.Covered || p.old.Shared > 0):
		err = vfs.OS{}.MkdirAll(filepath.Join(dir, spare)) // see resumes
	}
	if err != nil {
		return "", err
	}
	if aside, err = folder.Replace(rebuilds.Replacement{Aside: aside}); err == nil {
		datadir.Unmark(dir, p.old.Identity.Store)
	}
	return aside, err
}

// remind logs why a rebuild waits, unless ctx has ended the wait.
func (r *rebuilder) remind(ctx context.Context, cause, obstacle error) {
	if now := time.Now(); ctx.Err() == nil && now.After(r.remindAt) {
		r.remindAt = now.Add(rebuildRemind)
		remedy := "start the other voters, or correct the cause of the error"
		if !errors.Is(obstacle, httpx.ErrPeerToken) { // peers that refuse the token may be a healthy majority
			remedy += "; " + datadir.WithoutMajority + ", or restore a backup if none has"
		}
		r.options.Log.Warn("the rebuild of the store waits for a majority with a whole copy", "cause", datadir.Automatic.Err(cause), "error", obstacle, "remedy", remedy)
	}
}
