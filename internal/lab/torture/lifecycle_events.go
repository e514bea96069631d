package torture

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/sys/system"
)

type event = taskOf[*lifecycle]

var (
	growth  = event{name: "growth", weight: 2, do: (*lifecycle).grow}
	removal = event{name: "removal", do: (*lifecycle).shrink}
	haste   = event{name: "add again", do: (*lifecycle).addAgain}
)

// projects need a whole cluster.
var projects = []event{
	growth,
	{name: "careless commands", weight: 4, do: (*lifecycle).administer},
	{name: "restore", weight: 3, do: (*lifecycle).restoreBackup},
	{name: "snapshots of all", weight: 2, do: (*lifecycle).putAllBack},
	{name: "abandoned backup", weight: 2, do: (*lifecycle).offerAbandonedBackup},
	{name: "swapped addresses", weight: 1, do: (*lifecycle).swapAddresses},
}

// mishaps and outages happen in any state.
var (
	mishaps = []event{
		{name: "wipe", weight: 4, do: (*lifecycle).wipe},
		{name: "older copy", weight: 6, do: (*lifecycle).putOneBack},
		{name: "unmounted disk", weight: 3, do: (*lifecycle).unmount},
		{name: "damage", weight: 3, do: (*lifecycle).damage},
		{name: "wrong volume", weight: 1, do: (*lifecycle).mountWrongVolume},
		{name: "stale cluster file", weight: 1, do: (*lifecycle).spoilClusterFile},
	}
	outages = []event{
		{name: "power cut", weight: 2, do: (*lifecycle).cutPower},
		{name: "partition", weight: 2, do: (*lifecycle).partition},
		sickness,
	}
)

// drawHost returns a deployed host: often the first one, which has the longest history.
func (l *lifecycle) drawHost(r *rand.Rand) *host {
	hosts := l.deployed()
	return pick(r, hosts[0], pick(r, hosts...))
}

func (l *lifecycle) foundCluster(ctx context.Context, r *rand.Rand) error {
	founders := l.hosts[:pick(r, 1, 1, 1, 1, 2, 3, 3, 3, 5)]
	for _, h := range founders {
		l.deploy(h, addressesOf(founders), l.founding)
		h.stopped = true
		h.sound = true
	}
	l.round.voters = founders
	return l.startAll(ctx, r)
}

// startAll starts the deployed hosts that are stopped, in any order.
func (l *lifecycle) startAll(ctx context.Context, r *rand.Rand) error {
	for i, h := range shuffled(r, filter(l.deployed(), func(h *host) bool { return h.stopped })) {
		if i > 0 {
			if err := l.pass(ctx, drawPause(r)/4); err != nil {
				return err
			}
		}
		if err := l.start(h.machine); err != nil {
			return err
		}
	}
	return nil
}

// grow adds servers, up to three or more. The cluster files of the others may stay as they are.
func (l *lifecycle) grow(ctx context.Context, r *rand.Rand) error {
	old := l.deployed()
	free := filter(l.hosts, func(h *host) bool { return !h.deployed })
	added := free[:min(len(free), max(3-len(old), 1))]
	listed := addressesOf(filter(l.hosts, func(h *host) bool { return h.deployed || slices.Contains(added, h) }))
	if r.IntN(4) > 0 {
		for _, h := range old {
			h.listed = listed
		}
	}
	for _, h := range added {
		l.deploy(h, listed, "--join")
		if r.IntN(8) == 0 {
			l.cramp(h, nearlyFull)
		}
		steps := shuffled(r, []func() error{
			func() error { return l.start(h.machine) },
			func() error { return violation(l.command(ctx, r, old, "member", "add", theCluster, h.address)) },
		})
		if err := errors.Join(steps[0](), steps[1](), l.pass(ctx, drawPause(r))); err != nil {
			return err
		}
	}
	return nil
}

// command runs a command whose cluster file names some hosts. It returns an error if the command fails.
func (l *lifecycle) command(ctx context.Context, r *rand.Rand, hosts []*host, args ...string) (err error) {
	if args[slices.Index(args, theCluster)], err = l.clusterFile(addressesOf(hosts)); err != nil {
		return err
	}
	return l.must(ctx, r, args...)
}

// carelessTasks are the tasks of the nemesis that concern the life of a member.
var carelessTasks = []string{"add", "remove", "replace", "promote", "transfer", "repair"}

// administer performs tasks of the nemesis, with its checks. The voters that these leave are the new cluster.
func (l *lifecycle) administer(ctx context.Context, r *rand.Rand) error {
	if err := l.needTwin(ctx, r); err != nil {
		return err
	}
	for _, h := range l.hosts { // these tasks choose the flags and files themselves
		h.standing = nil
		h.listed = addressesOf(l.hosts)
	}
	tasks := filter(l.tasks(), func(t task) bool { return slices.Contains(carelessTasks, t.name) })
	err := l.tamper(func() error {
		for range 1 + r.IntN(maxIncidents) {
			if err := l.perform(ctx, drawTask(r, tasks), fork(r)); err != nil {
				return err
			}
		}
		return l.revive(ctx)
	})
	if err != nil {
		return err
	}
	return l.keepVoters(ctx, r)
}

// keepVoters removes all members but the ordinary voters that have their stores, and deploys those.
func (l *lifecycle) keepVoters(ctx context.Context, r *rand.Rand) error {
	var voters []*host
	err := persist(ctx, func(ctx context.Context) error {
		system.Sleep(ctx, askPatience) // an interrupted command may still take effect
		err := l.refresh(ctx)
		voters = filter(l.hosts, func(h *host) bool {
			x, _ := memberAt(l.view, h.address)
			return l.holds(h.machine) && x.Voter && x.Kind == ""
		})
		return errors.Join(err, l.removeOthers(ctx, r, addressesOf(voters)))
	})
	for _, h := range l.hosts {
		h.lost = false
		if h.sound = slices.Contains(voters, h); h.sound {
			l.deploy(h, addressesOf(voters), "--join")
		} else {
			err = errors.Join(err, l.retire(h))
		}
	}
	l.round.voters = voters
	return err
}

// needTwin starts the twin when it is first needed.
func (l *lifecycle) needTwin(ctx context.Context, r *rand.Rand) error {
	if l.twinFolder != "" {
		return nil
	}
	return l.foundTwin(ctx, r)
}

// restoreBackup loses all volumes, restores a backup into one, and deploys the servers as on their first day.
func (l *lifecycle) restoreBackup(ctx context.Context, r *rand.Rand) error {
	hosts := l.deployed()
	backup := l.newPath("backup")
	err := l.command(ctx, r, hosts, "backup", theCluster, backup)
	for _, h := range hosts {
		err = errors.Join(err, l.kill(h.machine), l.setAside(h))
		l.deploy(h, addressesOf(hosts), l.founding)
	}
	first := l.drawHost(r)
	l.name = ""
	l.era = ""
	l.round = harm{voters: []*host{first}}
	if err := errors.Join(err, l.must(ctx, r, "restore", backup, first.spec.Store, "--new-cluster", "--node", first.address, "--yes")); err != nil {
		return err
	}
	if r.IntN(2) == 0 {
		l.round.outage = true
	} else if err := l.startNewCluster(ctx, first.machine); err != nil {
		return err
	}
	for _, h := range hosts {
		if h.sound = h == first; !h.sound {
			l.round.hurt = append(l.round.hurt, h)
		}
	}
	return l.startAll(ctx, r)
}

// exchange ends the server of a host, and changes its folder.
func (l *lifecycle) exchange(r *rand.Rand, h *host, change func(store string) error) error {
	l.round.hurt = append(l.round.hurt, h)
	h.sound = false
	return errors.Join(pick(r, l.kill, l.stop)(h.machine), l.tamper(func() error { return change(h.spec.Store) }))
}

// wipe empties one volume, or sometimes several at once.
func (l *lifecycle) wipe(ctx context.Context, r *rand.Rand) (err error) {
	for range pick(r, 1, 1, 1, 3) {
		h := l.drawHost(r)
		l.log.Printf("wipe %s", h.name)
		err = errors.Join(err, l.exchange(r, h, os.RemoveAll))
	}
	return errors.Join(err, l.startAll(ctx, r))
}

// The size of a small volume, and how much of it other files may take.
const (
	smallBytes = 200 << 20
	halfFull   = 120 << 20 // leaves room for a store and the reserve
	nearlyFull = 182 << 20 // leaves room for a store, but not for the reserve
	ampleBytes = 1 << 40
)

func (l *lifecycle) cramp(h *host, occupied int64) {
	l.log.Printf("%s has a volume of %d MiB, of which other files take %d", h.name, smallBytes>>20, occupied>>20)
	h.cure()
	h.cramped = true
	h.volume.Resize(smallBytes)
	h.volume.Occupy(occupied)
}

func (h *host) enlarge() {
	h.cure()
	h.cramped = false
	h.volume.Resize(ampleBytes)
	h.volume.Occupy(0)
}

// detach takes the disk from a host, and keeps it as the original.
func (l *lifecycle) detach(r *rand.Rand, h *host) error {
	l.log.Printf("the disk of %s is not mounted", h.name)
	return l.exchange(r, h, func(store string) error {
		if h.original != "" {
			return os.RemoveAll(store)
		}
		h.original = l.newPath("original")
		return errors.Join(os.MkdirAll(store, 0o755), os.Rename(store, h.original))
	})
}

// remount gives a host its original disk, and starts it.
func (l *lifecycle) remount(r *rand.Rand, h *host) error {
	l.log.Printf("the disk of %s is mounted again", h.name)
	err := l.exchange(r, h, func(store string) error { return errors.Join(os.RemoveAll(store), os.Rename(h.original, store)) })
	h.original = ""
	h.foreign = false
	h.enlarge()
	return errors.Join(err, l.start(h.machine))
}

// unmount restarts a server on the root volume. Its disk may return soon.
func (l *lifecycle) unmount(ctx context.Context, r *rand.Rand) error {
	h := l.drawHost(r)
	err := l.detach(r, h)
	l.cramp(h, pick[int64](r, 0, halfFull, nearlyFull, nearlyFull, smallBytes))
	if err := errors.Join(err, l.start(h.machine)); err != nil || r.IntN(3) > 0 {
		return err
	}
	return errors.Join(l.pass(ctx, drawPause(r)), l.remount(r, h))
}

// mountWrongVolume restarts a server on a store of the twin.
func (l *lifecycle) mountWrongVolume(ctx context.Context, r *rand.Rand) error {
	h := l.drawHost(r)
	h.foreign = true
	l.round.amnesia = true
	return errors.Join(l.needTwin(ctx, r), l.detach(r, h), copySparse(h.spec.Store, l.twinFolder), l.start(h.machine))
}

// damage deletes or overwrites a part of a store, perhaps on a small volume.
func (l *lifecycle) damage(_ context.Context, r *rand.Rand) error {
	h := l.drawHost(r)
	err := l.exchange(r, h, func(store string) error {
		part := filepath.Join(store, pick(r, datadir.Log, datadir.Database, datadir.Identity))
		switch info, err := os.Stat(part); {
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil:
			return err
		case info.IsDir() || r.IntN(2) == 0:
			l.log.Printf("delete %s", part)
			return os.RemoveAll(part)
		}
		l.log.Printf("flip bits of %s", part)
		return flipBits(r, part)
	})
	if !h.cramped && r.IntN(3) == 0 {
		l.cramp(h, 0)
	}
	return errors.Join(err, l.start(h.machine))
}

// spoilClusterFile restarts a server with a file that lacks members, or has the twin.
func (l *lifecycle) spoilClusterFile(ctx context.Context, r *rand.Rand) (err error) {
	h := l.drawHost(r)
	h.listed = addressesOf(filter(l.hosts, func(other *host) bool { return other == h || r.IntN(2) == 0 }))
	if r.IntN(2) == 0 {
		err = l.needTwin(ctx, r)
		h.listed = append(h.listed, l.twin.address)
	}
	return errors.Join(err, l.stop(h.machine), l.start(h.machine))
}

// addAgain adds, at each server, the others that it does not list, without asking why.
func (l *lifecycle) addAgain(ctx context.Context, r *rand.Rand) error {
	system.Sleep(ctx, askPatience)
	for _, s := range l.examine(ctx).serving {
		for _, missed := range filter(l.deployed(), func(h *host) bool { return !s.hasMember(h) }) {
			if err := violation(l.command(ctx, r, []*host{s.host}, "member", "add", theCluster, missed.address)); err != nil {
				return err
			}
		}
	}
	return nil
}

// cutPower switches one host or all off. They may stay off during the next events.
func (l *lifecycle) cutPower(ctx context.Context, r *rand.Rand) (err error) {
	l.round.outage = true
	for _, h := range pick(r, l.deployed(), []*host{l.drawHost(r)}, []*host{l.drawHost(r)}) {
		err = errors.Join(err, l.kill(h.machine))
	}
	if r.IntN(2) == 0 {
		return err
	}
	return errors.Join(err, l.startAll(ctx, r))
}

func (l *lifecycle) partition(_ context.Context, r *rand.Rand) error {
	l.round.outage = true
	side := addressesOf([]*host{l.drawHost(r), l.drawHost(r)})
	l.log.Printf("cut off %v", side)
	l.site.Partition(side...)
	return nil
}

// staleNames is how long DNS has the old addresses of servers that have restarted.
const staleNames = 5 * time.Second

// swapAddresses founds a second cluster with the same names. A server of each restarts, and
// for a while its peers reach the other one. Both clusters must get over that by themselves.
func (l *lifecycle) swapAddresses(ctx context.Context, r *rand.Rand) (err error) {
	hosts := l.deployed()
	var doubles []*host
	for _, h := range hosts {
		double := l.staging[slices.Index(l.hosts, h)]
		doubles = append(doubles, double)
		double.listed = addressesOf(hosts)
		double.standing = slices.Concat(l.standing, []string{"--node", h.address})
		err = errors.Join(err, l.start(double.machine, l.founding))
	}
	if err := errors.Join(err, l.awaitReady(ctx, doubles)); err != nil {
		return err
	}
	system.Sleep(ctx, learnedPatience)
	i := r.IntN(len(hosts))
	a := hosts[i].machine
	b := doubles[i].machine
	l.swapped.Store(a.address, b.address)
	l.swapped.Store(b.address, a.address)
	err = errors.Join(l.stop(a), l.stop(b), l.start(a), l.start(b), l.pass(ctx, staleNames))
	l.swapped.Clear()
	if err := errors.Join(err, l.awaitReady(ctx, slices.Concat(hosts, doubles))); err != nil {
		return fmt.Errorf("%w by contact with another cluster: %w", errLostMember, err)
	}
	for _, double := range doubles {
		err = errors.Join(err, l.erase(double.machine))
	}
	return err
}

func (l *lifecycle) awaitReady(ctx context.Context, hosts []*host) error {
	for _, h := range hosts {
		if err := retry(ctx, func(ctx context.Context) error { return l.get(ctx, h.machine, "/readyz", nil) }); err != nil {
			return err
		}
	}
	return nil
}
