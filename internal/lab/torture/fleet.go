package torture

import (
	"fmt"
	"os"
	"slices"
	"sync"

	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
	"paxos/protocol"
)

// member is one process of the cluster under test. Members are numbered from 0.
type member struct {
	name  string        // such as server-1 or acceptor-1
	voter bool          // counts towards the quorum
	leads bool          // can become leader
	role  protocol.Role // only of the multicast roles
	id    int           // from 1, among the members of its kind

	spec  process.Spec
	first []string // additional arguments of its first start
	out   string   // the file of a learner's --out; empty: it prints to stdout
}

// numbered returns count members like m.
func numbered(kind string, count int, m member) (all []member) {
	for id := 1; id <= count; id++ {
		m.name, m.id = fmt.Sprintf("%s-%d", kind, id), id
		all = append(all, m)
	}
	return all
}

// Numbers of proposers and learners.
const (
	proposers = 2
	learners  = 2
)

// membersOf returns the members of a workload's cluster, without their specs.
func membersOf(workload string, nodes int) []member {
	switch workload {
	case Roles:
		return slices.Concat(
			numbered("acceptor", nodes, member{role: protocol.RoleAcceptor, voter: true}),
			numbered("proposer", proposers, member{role: protocol.RoleProposer, leads: true}),
			numbered("learner", learners, member{role: protocol.RoleLearner}),
		)
	case KV:
		// No nemesis is active before the first start completes.
		return numbered("node", nodes, member{voter: true, leads: true, first: []string{"--init"}})
	}
	return numbered("server", nodes, member{voter: true, leads: true})
}

// memberArgs are passed to every member: frequent checkpoints, so that logs are trimmed during
// the faults. serverArgs disable the disk reserve, so that a full disk has no space left at all.
var (
	memberArgs = []string{"--checkpoint-bytes", "65536"}
	serverArgs = append([]string{"--reserve", "0"}, memberArgs...)
)

// fleet is a cluster of real processes. Its methods are safe for concurrent use.
type fleet struct {
	*process.Set
	members []member

	mu     sync.Mutex
	starts []int // of each member
}

// newFleet returns a fleet whose members run in set, and in network unless that is nil.
func newFleet(set *process.Set, members []member, network *servers.Network, spec func(i int) process.Spec) *fleet {
	for i := range members {
		members[i].spec = spec(i)
		if network != nil {
			network.Place(&members[i].spec, i+1)
		}
	}
	return &fleet{Set: set, members: members, starts: make([]int, len(members))}
}

// processes implements workload for the types that embed a fleet.
func (f *fleet) processes() *fleet { return f }

// start starts a stopped member on its existing store. It renames the output of
// a learner's previous process first: each process prints from the beginning.
func (f *fleet) start(i int) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	m := f.members[i]
	if f.starts[i] == 0 {
		m.spec.Args = slices.Concat(m.spec.Args, m.first)
	} else if m.role == protocol.RoleLearner {
		if err := os.Rename(m.spec.Output, m.earlierOutput(f.starts[i])); err != nil {
			return fmt.Errorf("keep what a learner printed: %w", err)
		}
	}
	if _, err := f.Start(m.spec); err != nil {
		return err
	}
	f.starts[i]++
	return nil
}

// install sets the program and the arguments for the next starts of a member that has a store.
func (f *fleet) install(i int, binary string, args []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.members[i].spec.Binary = binary
	f.members[i].spec.Args = args
	f.members[i].first = nil
}

// process returns the latest process of a member, or nil before the first start.
func (f *fleet) process(i int) *process.Process { return f.Latest(f.members[i].spec.Name) }

// earlierOutput returns the path of the output of a learner's n-th process, counted from 1.
func (m *member) earlierOutput(n int) string { return fmt.Sprintf("%s.%d", m.spec.Output, n) }

// outputs returns the output files of all processes of a learner, the latest one last.
func (f *fleet) outputs(i int) (files []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if out := f.members[i].out; out != "" {
		return []string{out}
	}
	for n := 1; n < f.starts[i]; n++ {
		files = append(files, f.members[i].earlierOutput(n))
	}
	return append(files, f.members[i].spec.Output)
}

// where returns the numbers of the members for which is returns true.
func where(all []member, is func(member) bool) (some []int) {
	for i, m := range all {
		if is(m) {
			some = append(some, i)
		}
	}
	return some
}

func voters(all []member) []int { return where(all, func(m member) bool { return m.voter }) }

func (f *fleet) learners() []int {
	return where(f.members, func(m member) bool { return m.role == protocol.RoleLearner })
}
