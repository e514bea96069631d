package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/discovery"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/sys/system"
	"paxos/storage"
)

const (
	watchEvery = time.Second
	// watchRest is how much longer than an attempt the pause after it is: each may make a peer read its whole store.
	watchRest = 4
	// refusalRest is the pause after a refusal, which an upgrade or the next day may end.
	refusalRest = time.Hour
)

// watch is the part of Options.AutoRebuild for a running node. It ends the node
// if the store must be rebuilt, and deletes the old store of the last rebuild.
func (r *rebuilder) watch(ctx context.Context) {
	e := r.engine
	marked := r.verdict().State == datadir.Failed
	copying := r.rebuilt() || rebuilds.HasSpares(r.options.Dir)
	defer r.claim.Release()
	for rest := watchEvery; system.Sleep(ctx, rest) == nil; {
		began := time.Now()
		least := watchEvery
		st, err := e.node.StatusContext(ctx)
		switch {
		case err != nil:
		case st.Removed, marked, st.Integrity.NeedsOperator && st.Integrity.Damaged > 0:
			if least = r.retire(ctx, &st); st.Removed && least == refusalRest {
				return // a removal is an operator's decision
			}
		case copying && r.caughtUp(ctx, &st):
			r.claim.Release()
			copying = !r.release(ctx)
		case copying:
			r.relieve(ctx)
		default:
			e.members.SleepWithGroup(ctx)
			began = time.Now()
		}
		rest = max(least, watchRest*time.Since(began))
	}
}

// caughtUp reports whether the store has a whole copy of the list, if its kind keeps one.
func (r *rebuilder) caughtUp(ctx context.Context, st *Status) bool {
	if st.Integrity.Damaged > 0 || st.Stale < 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, watchEvery)
	defer cancel()
	return st.Self.Voter || st.Self.Kind == KindLearner && r.engine.node.Barrier(ctx) == nil
}

// retire ends the node if the others have replaced its member, and returns the pause until the next
// attempt. The change comes first, because the store may not open again, and two members must not stop at once.
func (r *rebuilder) retire(ctx context.Context, st *Status) time.Duration {
	cause := fmt.Errorf("%w, and cannot be repaired in place", ErrDamaged)
	if st.Removed && r.verdict().State != datadir.Failed { // its address may have a newer member, if the folder is from before a rebuild
		cause = fmt.Errorf("%w: it is that of a former member", storage.ErrOutdated)
	}
	switch _, err := r.renew(ctx, cause); {
	case err == nil:
		r.engine.node.Fail(fmt.Errorf("%w; the next start rebuilds it", cause))
	case discovery.IsRefusal(err):
		if r.engine.log.Warn("the store is not rebuilt", "reason", err); errors.Is(err, rebuilds.ErrNoRoom) {
			return rebuildRemind
		}
		return refusalRest
	default:
		r.remind(ctx, cause, err)
	}
	return watchEvery
}

// noteEnd makes the next start rebuild a store that has ended its node with cause. It does nothing without the option.
func (r *rebuilder) noteEnd(cause error) error {
	switch {
	case r == nil, !needsRebuild(cause):
	case r.storeID() == 0: // such a store is refused without a mark
		return rebuilds.Expect(r.options.Dir)
	case errors.Is(cause, ErrNotVoting):
		return datadir.Mismatched.Set(r.options.Dir, r.storeID())
	case !errors.Is(cause, storage.ErrOutdated): // that has a mark of its own
		return datadir.Failed.Set(r.options.Dir, r.storeID())
	}
	return nil
}
