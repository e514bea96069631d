package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"paxos/internal/lab/fault"
)

// nemesis injects one kind of fault. It returns a description
// of the fault and, even with an error, the function that heals it.
type nemesis func(ctx context.Context, w *world, r *rand.Rand) (what string, heal func() error, err error)

// round injects one kind of fault into the members, watches how they react, and restores them.
// Unless its kind has amid set, no other nemesis is active meanwhile: a second fault could leave no intact majority.
// It returns a description of what happened. An error means that the check of its kind failed.
type round func(ctx context.Context, w *world, r *rand.Rand) (what string, err error)

// world is what nemeses act on.
type world struct {
	fleet      *fleet
	workload   workload
	supervisor *supervisor
	schedule   *schedule
	operator   *operator  // nil without that nemesis
	links      *links     // nil without a separate network
	disks      *disks     // nil without separate disks
	power      *PowerCuts // nil without that nemesis

	servers  *serverWorkload // the workload, if it has list servers
	outcomes *DamageRounds   // nil until the nemesis damage has completed a round
}

// kind describes a nemesis and its requirements.
type kind struct {
	name    string
	what    string // for the help
	network bool   // needs a separate network
	disks   bool   // needs separate disks
	servers bool   // needs list servers
	least   int    // minimum of --nodes; 0: any number
	inject  nemesis
	round   round  // instead of inject
	amid    bool   // round begins under the active faults, and ends them itself
	check   string // name of the check that round makes
}

// kinds lists all nemeses, in the order of the help text.
var kinds = []kind{
	{name: "kill", what: "SIGKILL to one, the leader, a minority, a majority or all; started again later", inject: kill},
	{name: "pause", what: "SIGSTOP to the same", inject: pause},
	{name: "partition-random-halves", what: "two halves, drawn at random", network: true, least: 2, inject: partition("partition-random-halves", randomHalves)},
	{name: "partition-one-way", what: "some do not hear the others, who hear them", network: true, least: 2, inject: partition("partition-one-way", oneWay)},
	{name: partitionRing, what: "every one hears a majority, and each another one", network: true, least: 3, inject: partition(partitionRing, majorityRing)},
	{name: "partition-isolated-leader", what: "the leader alone", network: true, least: 2, inject: partition("partition-isolated-leader", isolatedLeader)},
	{name: "loss", what: "5 to 30 % of all packets get lost", network: true, inject: losePackets},
	{name: "disk-full", what: "little or no space is left on the disks of one or more", disks: true, inject: fillDisks},
	{name: power, what: "the power of one or more fails: their file systems lose what is not synced", disks: true, inject: losePower},
	{name: trim, what: "the front of the list servers' list is trimmed, ten times a second", servers: true, inject: trimList},
	{name: fault.Damage, what: "a block or bit in the store of one list server changes, its log is cut, or it is wiped", servers: true, least: 3, round: damageStore, check: checkRepair},
	{name: fault.WipeMajority, what: "a majority of the list servers comes back empty, with --init", servers: true, least: 3, round: wipeMajority, check: checkSurvivors},
	{name: operatorName, what: "the manual's commands in random order, also mistaken or interrupted", least: 3, round: operate, amid: true, check: checkOperator},
}

const (
	power         = "power"
	trim          = "trim"
	partitionRing = "partition-majority-ring"
	operatorName  = "operator"
)

// Names that select no nemesis, and all that work with every workload and need no loop devices.
const (
	none = "none"
	all  = "all"
)

// Nemeses returns the names that Options.Nemeses accepts.
func Nemeses() []string {
	names := []string{none}
	for _, k := range kinds {
		names = append(names, k.name)
	}
	return append(names, all)
}

// NemesisHelp returns the help text, with one line for each nemesis.
func NemesisHelp() string {
	lines := []string{fmt.Sprintf("  %-25s  no harm at all", none)}
	for _, k := range kinds {
		lines = append(lines, fmt.Sprintf("  %-25s  %s", k.name, k.what))
	}
	return strings.Join(append(lines, fmt.Sprintf("  %-25s  all of them except %s, %s, %s, %s and %s", all, power, trim, fault.Damage, fault.WipeMajority, operatorName)), "\n")
}

// findKinds returns the nemeses selected by names, without duplicates.
// A kind of fault selects the first nemesis of that kind.
func findKinds(names []string) (found []kind, err error) {
	if slices.Contains(names, all) {
		found = slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool { return k.servers || k.round != nil || k.name == power })
	}
	for _, name := range names {
		switch at := slices.IndexFunc(kinds, func(k kind) bool { return name == k.name || name == fault.Kind(k.name) }); {
		case name == all, name == none:
		case at < 0:
			return nil, fmt.Errorf("there is no nemesis %q; there are %s", name, strings.Join(Nemeses(), ", "))
		case !slices.ContainsFunc(found, func(k kind) bool { return k.name == kinds[at].name }):
			found = append(found, kinds[at])
		}
	}
	if slices.Contains(names, none) && len(found) > 0 {
		return nil, errors.New("the nemesis none cannot be combined with others")
	}
	return found, nil
}

// partition returns a nemesis that cuts links between members, in the given shape.
func partition(name string, s shape) nemesis {
	return func(ctx context.Context, w *world, r *rand.Rand) (string, func() error, error) {
		g, what := s(w.fleet.members, w.workload.leader(ctx), r)
		return what, func() error { return w.links.cut(name, nil) }, w.links.cut(name, g)
	}
}

func losePackets(_ context.Context, w *world, r *rand.Rand) (string, func() error, error) {
	percent := []int{5, 10, 20, 30}[r.IntN(4)]
	return fmt.Sprintf("%d %%", percent), func() error { return w.links.lose(0) }, w.links.lose(percent)
}

// targets draws the members that a nemesis affects: one member, the leader, a
// minority or majority of the voters with random non-voters, or all.
func targets(all []member, leader int, r *rand.Rand) (some []int, what string) {
	v := voters(all)
	switch r.IntN(5) {
	case 0:
		if leader != unknownLeader {
			return []int{leader}, "the leader, " + list(all, []int{leader})
		}
		fallthrough
	case 1:
		some, what = []int{r.IntN(len(all))}, "one, "
	case 2:
		some, what = withOthers(all, max(1, (len(v)-1)/2), r), "a minority, "
	case 3:
		some, what = withOthers(all, len(v)/2+1, r), "a majority, "
	default:
		return r.Perm(len(all)), "all"
	}
	return some, what + list(all, some)
}

// withOthers draws count voters, and each non-voter with probability 1/2.
func withOthers(all []member, count int, r *rand.Rand) (some []int) {
	v := voters(all)
	r.Shuffle(len(v), func(i, j int) { v[i], v[j] = v[j], v[i] })
	some = v[:min(count, len(v))]
	for i, m := range all {
		if !m.voter && r.IntN(2) == 0 {
			some = append(some, i)
		}
	}
	slices.Sort(some)
	return some
}

// harmTargets injects a fault into members that it draws. heal must accept a member that harm has failed on.
func (w *world) harmTargets(ctx context.Context, r *rand.Rand, harm, heal func(i int) error) (string, func() error, error) {
	some, what := targets(w.fleet.members, w.workload.leader(ctx), r)
	return what, func() error { return forEach(some, heal) }, forEach(some, harm)
}

// forEach calls do for each member, also after an error.
func forEach(some []int, do func(i int) error) (err error) {
	for _, i := range some {
		err = errors.Join(err, do(i))
	}
	return err
}

func kill(ctx context.Context, w *world, r *rand.Rand) (string, func() error, error) {
	return w.harmTargets(ctx, r, func(i int) error { w.supervisor.kill(i); return nil }, w.supervisor.allowRestart)
}

func pause(ctx context.Context, w *world, r *rand.Rand) (string, func() error, error) {
	return w.harmTargets(ctx, r, w.supervisor.pause, w.supervisor.resume)
}

// fillsDisks reports whether fillDisks is among the nemeses.
func (o *Options) fillsDisks() bool {
	return slices.ContainsFunc(o.Nemeses, func(name string) bool { return fault.Kind(name) == fault.FullDisk })
}

// fillDisks fills disks. Members that exit because of a full disk are restarted after it is freed.
func fillDisks(ctx context.Context, w *world, r *rand.Rand) (string, func() error, error) {
	left := pick[int64](r, 0, 0, reserveBytes/2)
	fill := func(i int) error {
		w.supervisor.setFull(i, true)
		return w.disks.fill(i, left)
	}
	free := func(i int) error {
		defer w.supervisor.setFull(i, false)
		return w.disks.free(i)
	}
	return w.harmTargets(ctx, r, fill, free)
}
