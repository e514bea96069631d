package torture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"paxos/internal/lab/fault"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/torture/report"
	"paxos/protocol"
	"paxos/server/listclient"
)

// A round of the nemesis operator begins with a whole cluster, under the faults that are active. At most one
// incident happens, then a few random tasks follow, whatever state each has left. At last the faults end,
// and the operator makes the cluster whole again (operator_settle.go).
//
// The operator is careless with commands, but not with the disks: except in an incident, it
// deletes only stores that belong to no member. So every loss is the fault of a command.

// rule is a promise to operators. As an error, it means that the promise was broken.
type rule string

func (r rule) Error() string { return string(r) }

const (
	errLostValue    rule = "a value was lost"
	errSplit        rule = "the list was split"
	errLostMajority rule = "a working majority was taken away"
	errLostMember   rule = "a member was lost"
	errFalseSuccess rule = "a success was not true"
	errNotRefused   rule = "a mistake was not refused"
	errStillServes  rule = "a member serves without its store"
	errCrashed      rule = "a process crashed"
	errLastCopy     rule = "the last copy of a value was deleted"
	errNoRemedy     rule = "a standstill names no remedy"
	errBadRemedy    rule = "a remedy did not work"
)

// violation returns err if it shows a fault of the cluster, and nil if a nemesis can explain it.
func violation(err error) error {
	if errors.As(err, new(rule)) || errors.Is(err, errInvalidAnswer) {
		return err
	}
	return nil
}

// operator is the state of the nemesis operator. Only the schedule's goroutine uses it.
type operator struct {
	*world
	options *Options
	dir     string // for its files
	files   int    // number of the last one
	log     *log.Logger
	logFile io.Closer
	http    *http.Client
	own     *process.Set // commands, and the processes of the machines outside the fleet
	within  []string     // runs a command in the clients' network
	front   *front
	clients interface{ withoutClients(func() error) error }

	name    string       // of the cluster, and of its twin
	preload []string     // flags of the founder
	shape   programShape // if the members are not list servers

	homes   []*machine // those of the fleet; between two rounds, exactly these are members
	spare   *machine   // is a member only during a round
	twin    *machine   // runs a second cluster with the same name
	scratch *machine   // runs copies of the cluster

	view     listclient.Membership // the last one that a majority has confirmed
	mayLeave map[string]bool       // addresses of the members that a command of this round may have removed
	list     []int64               // the longest that was read
	metadata map[protocol.NodeID]string
	late     map[string]bool // metadata and limits of a policy whose requests have failed, and may still take effect
	backups  []backupFile

	twinList   []int64
	twinBackup string
	twinFolder string // a copy of its store

	counts OperatorCounts
}

// extraMachines is the number of the operator's machines outside the fleet: a spare, one with a second
// cluster of the same name, and one for restored copies.
const extraMachines = 3

// OperatorCounts counts the commands of the nemesis operator.
type OperatorCounts struct {
	Succeeded   int `json:"commands_succeeded"`
	Failed      int `json:"commands_failed"`      // refused, or without an answer
	Interrupted int `json:"commands_interrupted"` // also counted in one of the others
}

func newOperator(r *run) (*operator, error) {
	o := &operator{
		world:    &r.world,
		options:  &r.Options,
		dir:      filepath.Join(r.path(clusterFolder), "operator"),
		http:     r.network.Client(nil),
		front:    new(front),
		name:     "torture",
		mayLeave: map[string]bool{},
		metadata: map[protocol.NodeID]string{},
		late:     map[string]bool{},
	}
	addresses, err := r.network.Addresses(r.Nodes + extraMachines)
	if err != nil {
		return nil, err
	}
	if r.servers != nil {
		o.clients = r.servers
		o.front = &r.servers.front
		copy(addresses, r.servers.cluster.Addresses())
	} else {
		keys := r.workload.(*keyWorkload)
		o.clients = keys
		copy(addresses, keys.addresses)
	}
	for i, m := range r.fleet.members {
		o.homes = append(o.homes, &machine{name: m.name, address: addresses[i], spec: m.spec})
	}
	extra := func(n int, name string) *machine {
		spec := process.Spec{Name: name, Store: filepath.Join(o.dir, name), Log: filepath.Join(r.path(report.LogsFolder), name+".log")}
		if r.network != nil {
			r.network.Place(&spec, r.Nodes+n+1)
		}
		return &machine{name: name, address: addresses[r.Nodes+n], spec: spec}
	}
	o.spare = extra(0, "spare")
	o.twin = extra(1, "twin")
	o.scratch = extra(2, "scratch")
	if r.network != nil {
		o.within = r.network.Within(0)
	}
	if err := os.MkdirAll(o.dir, 0o755); err != nil {
		return nil, err
	}
	file, err := os.Create(filepath.Join(r.path(report.LogsFolder), "operator.log"))
	if err != nil {
		return nil, err
	}
	o.logFile = file
	o.log = log.New(file, "", log.Ltime|log.Lmicroseconds)
	o.own = process.NewSet()
	return o, nil
}

func (o *operator) close() {
	o.own.Close()
	o.http.CloseIdleConnections()
	o.logFile.Close()
}

// newPath returns a path that does not exist.
func (o *operator) newPath(kind string) string {
	o.files++
	return filepath.Join(o.dir, fmt.Sprintf("%s-%d", kind, o.files))
}

// task is something that an operator does, or an incident.
type task = taskOf[*operator]

type taskOf[Operator any] struct {
	name   string
	weight int
	do     func(o Operator, ctx context.Context, r *rand.Rand) error
}

// incidents need a whole cluster.
var incidents = []task{
	{name: "lost disk", weight: 1, do: (*operator).loseDisk},
	{name: "lost file", weight: 2, do: (*operator).loseFile},
	{name: "deleted folder", weight: 2, do: (*operator).deleteFolder},
	{name: "empty start", weight: 3, do: (*operator).startEmpty},
	{name: "move", weight: 1, do: (*operator).move},
	{name: "new-cluster", weight: 2, do: (*operator).rehearseNewCluster},
}

// tasks returns those that apply to the cluster. They work in any state.
func (o *operator) tasks() []task {
	all := []task{
		{name: "add", weight: 3, do: (*operator).add},
		{name: "remove", weight: 3, do: (*operator).remove},
		{name: "replace", weight: 3, do: (*operator).replace},
		{name: "promote", weight: 1, do: (*operator).promote},
		{name: "transfer", weight: 2, do: (*operator).transfer},
		{name: "restart", weight: 1, do: (*operator).restart},
		{name: "wrong start", weight: 1, do: (*operator).startWrongly},
		{name: "backup", weight: 2, do: (*operator).backUp},
		{name: "restore", weight: 2, do: (*operator).rehearseRestore},
	}
	if o.options.Earlier != "" {
		all = append(all, task{name: "change of release", weight: 5, do: (*operator).changeRelease})
	}
	if o.servers == nil {
		return append(all,
			task{name: "repair", weight: 3, do: (*operator).repairNode},
			task{name: "metadata", weight: 3, do: (*operator).setMetadata},
			task{name: "backup by the program", weight: 1, do: (*operator).backUpInProgram},
			task{name: "wrong node", weight: 1, do: (*operator).askWrongNode},
			task{name: "wrong options", weight: 2, do: (*operator).startWithWrongOptions},
			task{name: "image", weight: 2, do: (*operator).takeImage},
		)
	}
	return append(all,
		task{name: "repair", weight: 4, do: (*operator).repairServer},
		task{name: "wrong source", weight: 2, do: (*operator).repairFromWrongSource},
		task{name: "trim", weight: 2, do: (*operator).trim},
		task{name: "retention", weight: 1, do: (*operator).setRetention},
		task{name: "import", weight: 2, do: (*operator).importValues},
		task{name: "export", weight: 1, do: (*operator).export},
		task{name: "read", weight: 2, do: (*operator).read},
	)
}

func drawTask[O any](r *rand.Rand, tasks []taskOf[O]) taskOf[O] {
	var urn []taskOf[O]
	for _, t := range tasks {
		urn = append(urn, slices.Repeat([]taskOf[O]{t}, t.weight)...)
	}
	return pick(r, urn...)
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !keep(x) })
}

func shuffled[T any](r *rand.Rand, all []T) []T {
	all = slices.Clone(all)
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// fork returns a source whose draws do not affect r.
func fork(r *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(r.Uint64(), 0)) }

// maxTasks is the highest number of tasks in a round.
const maxTasks = 5

// operate is a round of the nemesis operator.
func operate(ctx context.Context, w *world, r *rand.Rand) (string, error) {
	o := w.operator
	var plan []task
	if r.IntN(2) == 0 {
		plan = append(plan, drawTask(r, incidents))
	}
	for range 1 + r.IntN(maxTasks) {
		plan = append(plan, drawTask(r, o.tasks()))
	}
	plan = append(plan, task{name: "settle", do: (*operator).settle})
	var names []string
	for _, t := range plan {
		names = append(names, t.name)
		// How much a task draws depends on timing. The order of the tasks depends only on the seed.
		if err := o.perform(ctx, t, fork(r)); err != nil {
			return strings.Join(names, ", "), err
		}
	}
	return strings.Join(names, ", "), nil
}

func (o *operator) perform(ctx context.Context, t task, r *rand.Rand) error {
	err := o.refresh(ctx)
	if violation(err) != nil {
		return err
	}
	// Without a majority most commands only wait, so the operator often looks after that first.
	if mend := r.IntN(3) > 0; err != nil && mend {
		if err := o.revive(ctx); err != nil {
			return err
		}
	}
	o.log.Printf("== %s; faults %v; members %v", t.name, o.schedule.faults(), o.view.Members)
	return t.do(o, ctx, r)
}

// steady reports whether a majority that works under the active faults can only be taken away by a command.
// That needs members that are either up or down, and in which all that reach one member reach each other.
// Under loss, disk-full and partition-majority-ring, and in a partition while the spare runs, a majority can
// fail without a command. It is then checked only after the faults have ended.
func (o *operator) steady() bool {
	return !slices.ContainsFunc(o.schedule.faults(), func(name string) bool {
		switch fault.Kind(name) {
		case fault.Crash, fault.Pause, trim:
			return false
		case fault.Partition, fault.OneWay:
			return name == partitionRing || o.running(o.spare) // no partition includes the spare
		}
		return true
	})
}
