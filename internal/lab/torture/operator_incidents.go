package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/sys/system"
	"paxos/server/listclient"
)

const (
	// noticePatience is the time limit for a process to notice that its store is gone. The manual promises seconds.
	noticePatience = 20 * time.Second
	// emptyWatch is how long a process may run on an empty folder before the faults end: long enough for
	// members without a leader to ask it for the members.
	emptyWatch = 6 * time.Second
)

// drawVictim returns the first founder, the leader, or any home.
func (o *operator) drawVictim(ctx context.Context, r *rand.Rand) *machine {
	m := pick(r, o.homes...)
	switch r.IntN(3) {
	case 0:
		return o.homes[0]
	case 1:
		var s listclient.Status
		_ = o.get(ctx, m, "/v1/status", &s) // without an answer, no leader is known
		if at := slices.IndexFunc(o.homes, func(m *machine) bool { return o.storeID(m) == s.Leader }); at >= 0 {
			return o.homes[at]
		}
	}
	return m
}

// destroy kills a machine, and deletes its store.
func (o *operator) destroy(m *machine) error {
	m.lost = true
	return errors.Join(o.kill(m), o.erase(m))
}

func (o *operator) loseDisk(ctx context.Context, r *rand.Rand) error {
	return o.destroy(o.drawVictim(ctx, r))
}

// loseFile deletes a part of a member's store. The member must refuse to start, even with --init, until it is repaired.
func (o *operator) loseFile(ctx context.Context, r *rand.Rand) error {
	m := o.drawVictim(ctx, r)
	m.lost = true
	part := pick(r, datadir.Log, datadir.Log, datadir.Database, datadir.Identity)
	o.log.Printf("delete %s of %s", part, m.name)
	var flags []string
	if m.firstPeers != nil {
		flags = o.firstFlags(m)
	}
	if err := errors.Join(o.kill(m), removeFrom(o.store(m), part), o.start(m, flags...)); err != nil {
		return err
	}
	switch err := o.awaitExit(ctx, m, part+" was deleted"); {
	case err != nil:
		return err
	case o.servers == nil:
		return o.reissue(ctx, r, m, "cut-tail")
	}
	return o.repair(ctx, r, m, m, "repair", pick(r, "cut-tail", "cut-tail", "rebuild"), o.store(m))
}

// deleteFolder deletes the store of a member that runs.
func (o *operator) deleteFolder(ctx context.Context, r *rand.Rand) error {
	m := o.drawVictim(ctx, r)
	if o.borrow(m); o.get(ctx, m, "/v1/status", nil) != nil {
		return o.destroy(m)
	}
	m.lost = true
	o.log.Printf("delete the folder of %s", m.name)
	// The process may create a file in a folder that is being deleted.
	if err := retry(ctx, func(context.Context) error { return removeFrom(m.spec.Store, "") }); err != nil {
		return err
	}
	return errors.Join(o.awaitExit(ctx, m, "its folder was deleted"), o.erase(m))
}

// awaitExit waits until the process of a machine ends because of what has happened to its store.
func (o *operator) awaitExit(ctx context.Context, m *machine, what string) error {
	select {
	case <-o.process(m).Done():
		return o.stop(m)
	case <-time.After(noticePatience):
		return fmt.Errorf("%w: %s still runs %s after %s", errStillServes, m.name, noticePatience, what)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// startEmpty starts a member with its first command line on an empty folder, like a container that has lost its volume.
func (o *operator) startEmpty(ctx context.Context, r *rand.Rand) error {
	m := o.drawVictim(ctx, r)
	if err := o.destroy(m); err != nil {
		return err
	}
	// A lone founder answers from an empty list until a member dials it (docs/reference/recovery.md, Wiped stores).
	return o.clients.withoutClients(func() error {
		if err := o.start(m, o.firstFlags(m)...); err != nil {
			return err
		}
		for began := time.Now(); o.running(m) && ctx.Err() == nil; system.Sleep(ctx, 100*time.Millisecond) {
			for _, other := range o.homes {
				if err := o.checkNotDismissed(ctx, other); err != nil {
					return err
				}
			}
			if time.Since(began) < emptyWatch {
				continue
			}
			if err := o.schedule.heal(); err != nil {
				return err
			}
			if o.get(ctx, m, "/v1/members", nil) != nil {
				break
			}
			if time.Since(began) > emptyWatch+noticePatience {
				return fmt.Errorf("%w: %s still answers %s after it started empty", errStillServes, m.name, noticePatience)
			}
		}
		return o.destroy(m)
	})
}

// move moves a member to the spare machine, with its store and its vote.
func (o *operator) move(ctx context.Context, r *rand.Rand) error {
	// A store can move only after a clean stop, which a fault may prevent.
	if err := o.revive(ctx); err != nil {
		return err
	}
	m := o.drawVictim(ctx, r)
	id := o.storeID(m)
	command := []string{"member", "move", o.store(m), o.spare.address}
	if err := o.awaitAll(ctx); err != nil {
		return err
	}
	if err := errors.Join(o.mustRefuse(ctx, r, command...), o.stop(m)); err != nil {
		return err
	}
	c, err := o.fumble(ctx, r, command...)
	if err == nil && !c.ok() {
		err = o.must(ctx, r, command...)
	}
	if err != nil {
		return err
	}
	o.mayLeave[m.address] = true
	if err := errors.Join(os.RemoveAll(o.spare.spec.Store), copyStopped(o.spare.spec.Store, m.spec.Store)); err != nil {
		return err
	}
	if err := errors.Join(o.erase(m), o.start(o.spare)); err != nil {
		return err
	}
	return persist(ctx, func(ctx context.Context) error {
		if err := o.refresh(ctx); err != nil {
			return err
		}
		if x, _ := memberAt(o.view, o.spare.address); x.ID != id || !x.Voter {
			return fmt.Errorf("member %d does not vote at its new address: %v", id, o.view.Members)
		}
		return o.observe(ctx, o.spare)
	})
}

// awaitAll waits until every home has the whole list.
func (o *operator) awaitAll(ctx context.Context) error {
	for _, m := range o.homes {
		if err := persist(ctx, func(ctx context.Context) error { return o.observe(ctx, m) }); err != nil {
			return err
		}
	}
	return nil
}
