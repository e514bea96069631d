package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/local/process"
)

// PowerCuts counts the cuts in a run with the nemesis power. A cut of several members at once counts as one.
type PowerCuts struct {
	Cuts int `json:"power_cuts"`
	// InRepairs are those that interrupted an automatic rebuild, or a command that repairs or restores a store.
	InRepairs int `json:"power_cuts_in_repairs"`
	// FileSystems has the file system of each member.
	FileSystems []string `json:"file_systems"`
	// DirectWrites is set if the logs could bypass the page cache.
	DirectWrites bool `json:"direct_writes"`
}

func (c *PowerCuts) text() string {
	used := slices.Compact(slices.Sorted(slices.Values(c.FileSystems)))
	writes := "cached"
	if c.DirectWrites {
		writes = "direct"
	}
	return fmt.Sprintf("Power cuts: %d, on %s, with %s writes; %d interrupted a rebuild, repair or restore.\n", c.Cuts, strings.Join(used, " and "), writes, c.InRepairs)
}

// writesDirectly reports whether the logs of a run use O_DIRECT, as they do in production. A loop device keeps
// such writes even without a sync. So most runs use the page cache, where a cut reveals each missing sync.
func writesDirectly(seed uint64) bool { return seed%3 == 0 }

// cut cuts the power of some disks, and of all processes that use them. When it returns,
// the disks are mounted again, and have only what had reached their devices.
func (d *disks) cut(some []int, users ...*process.Process) error {
	// The signals come first. A process that outlived its disk could react to an I/O error, or acknowledge
	// a sync that the shutdown has cut short. Neither is possible in a real cut. The shutdown does
	// not wait for the exits, because a sync that is in flight would always complete.
	await := process.KillTogether(users...)
	var cuts errgroup.Group
	for _, i := range some {
		cuts.Go(func() error {
			err := d.loops[i].shutDown(d.root(i))
			await()
			if err != nil {
				return err
			}
			return d.remount(i)
		})
	}
	return cuts.Wait()
}

// flushPoll is the pause between two reads of a disk's number of flushes.
const flushPoll = 50 * time.Microsecond

// awaitFlushes waits until a disk has made n more flushes, or until its user or ctx ends.
// It polls, so the disk may have made further flushes when it returns.
func (d *disks) awaitFlushes(ctx context.Context, i, n int, user *process.Process) error {
	first, err := d.loops[i].flushes()
	for now := first; err == nil && now < first+n && !user.Ended() && ctx.Err() == nil; now, err = d.loops[i].flushes() {
		time.Sleep(flushPoll)
	}
	return err
}

// About as many flushes as a first start makes, and the replacement of a store.
const (
	foundingFlushes = 60
	repairFlushes   = 100
)

// aimPatience limits the wait for the flushes of a process that has become idle.
const aimPatience = time.Second

// aim waits until the user of a disk is at a random one of its next flushes.
func (d *disks) aim(ctx context.Context, r *rand.Rand, i, flushes int, user *process.Process) error {
	ctx, cancel := context.WithTimeout(ctx, aimPatience)
	defer cancel()
	return d.awaitFlushes(ctx, i, 1+r.IntN(flushes), user)
}

// cutPower cuts the power of members at once, and of the commands that run on their disks.
// The supervisor must be kept from restarting the members meanwhile.
func (w *world) cutPower(some []int, commands ...*process.Process) error {
	users := slices.Clone(commands)
	for _, i := range some {
		if p := w.fleet.process(i); p != nil {
			users = append(users, p)
		}
	}
	w.power.Cuts++
	return w.disks.cut(some, users...)
}

// losePower is the nemesis power.
func losePower(ctx context.Context, w *world, r *rand.Rand) (string, func() error, error) {
	some, what := targets(w.fleet.members, w.workload.leader(ctx), r)
	w.supervisor.keepDown(some...)
	err := w.cutPower(some)
	if err == nil {
		err = forEach(some, w.checkStoreRemains)
	}
	return what, func() error { return forEach(some, w.supervisor.allowRestart) }, err
}

// checkStoreRemains fails the run if a member's next start would get --init, which would hide the loss of its store.
func (w *world) checkStoreRemains(i int) error {
	m := w.fleet.members[i]
	if _, err := os.Stat(filepath.Join(m.spec.Store, datadir.Identity)); err != nil && m.spec.Init != nil {
		return &checked{checkProcesses, fmt.Errorf("%s has lost its store in a power cut: %w", m.name, err)}
	}
	return nil
}

// cutFounding cuts the power of all members during their first start.
func (w *world) cutFounding(ctx context.Context, r *rand.Rand) error {
	everyone := r.Perm(len(w.fleet.members))
	watched := everyone[0]
	return errors.Join(w.disks.aim(ctx, r, watched, foundingFlushes, w.fleet.process(watched)), w.cutPower(everyone))
}
