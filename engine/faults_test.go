package engine

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/inspect"
	"paxos/internal/lab/ailment"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/size"
)

// history is a machine that counts how often each command was applied.
type history map[string]int

func (h history) Apply(command []byte) any   { h[string(command)]++; return nil }
func (h history) Snapshot(w io.Writer) error { return json.NewEncoder(w).Encode(h) }
func (h history) Restore(r io.Reader) error  { clear(h); return json.NewDecoder(r).Decode(&h) }

// gatedHistory is a history that can hang.
type gatedHistory struct {
	history
	gate *ailment.Gate
}

func (h gatedHistory) Apply(command []byte) any {
	h.gate.Pass()
	return h.history.Apply(command)
}

// faultRun is a cluster with AutoRebuild on small volumes, whose nodes get commands during faults.
type faultRun struct {
	t     *testing.T
	nodes []*testNode
	hosts map[*testNode]*ailment.Host

	callers  sync.WaitGroup
	proposed int
	outcomes sync.Map // the error of each command
}

func (r *faultRun) start(nodes ...*testNode) {
	for _, n := range nodes {
		n.options.Machine = gatedHistory{history: history{}, gate: &r.hosts[n].Machine}
		must(r.t, n.startWithOptions())
	}
}

// work begins commands at all nodes, and returns after d, with some in flight.
func (r *faultRun) work(d time.Duration) {
	const rounds = 10
	for range rounds {
		time.Sleep(d / rounds)
		for _, n := range r.nodes {
			r.proposed++
			command := fmt.Sprintf("%0200d", r.proposed)
			pending := n.Begin([]byte(command))
			r.callers.Go(func() {
				_, err := pending.Wait(patient(r.t))
				r.outcomes.Store(command, err)
			})
		}
	}
}

// check waits until all nodes vote, and compares them with each other and with the outcomes.
func (r *faultRun) check() (acknowledged int) {
	r.callers.Wait()
	for _, n := range r.nodes {
		votes(r.t, n, n.Address())
		n.awaitFounding()
		must(r.t, n.Settle(patient(r.t)))
	}
	applied := make([]history, len(r.nodes))
	for i, n := range r.nodes {
		must(r.t, n.Query(patient(r.t), func() { applied[i] = maps.Clone(n.options.Machine.(gatedHistory).history) }))
		if !maps.Equal(applied[i], applied[0]) {
			r.t.Errorf("the nodes %d and %d differ", n.ID(), r.nodes[0].ID())
		}
	}
	for command, outcome := range r.outcomes.Range {
		err, failed := outcome.(error)
		count := applied[0][command.(string)]
		if count > 1 || count == 0 && !failed || count == 1 && errors.Is(err, ErrNotDone) {
			r.t.Errorf("command %s was applied %d times; its error is %v", strings.TrimLeft(command.(string), "0"), count, err)
		}
		if !failed {
			acknowledged++
		}
	}
	return acknowledged
}

// faults returns what can happen to a node and another one, for the time d.
func (r *faultRun) faults(n, other *testNode, d time.Duration) map[string]func() {
	network := testbed.NetworkOf(r.t)
	faults := map[string]func(){
		"cut link": func() { network.Cut(n.Address(), other.Address()); r.work(d); network.Heal() },
		"silence": func() {
			for _, peer := range r.nodes {
				if peer != n {
					network.Cut(n.Address(), peer.Address())
				}
			}
			r.work(d)
			network.Heal()
		},
		"partition": func() { network.Partition(n.Address()); r.work(d); network.Heal() },
		"power cut": func() { n.crash(); r.work(d); r.start(n) },
		"wipe":      func() { n.crash(); must(r.t, os.RemoveAll(n.options.Dir)); r.work(d); r.start(n) },
		"blackout": func() {
			for _, n := range r.nodes {
				n.crash()
			}
			r.start(r.nodes...)
		},
		"database of another cluster": func() {
			r.check() // no command is in flight
			ahead := n.node.View().Length() + 1
			stopped := n.Engine
			n.stop()
			for range 2 {
				n.wantUntouched(ahead)
				n.Engine = stopped // work calls it
				r.work(d)
			}
			r.start(n)
		},
		"swapped volumes": func() {
			stopAll([]*testNode{n, other})
			volumeOf(n.options.Dir).Swap(volumeOf(other.options.Dir))
			if e, err := Start(patient(r.t), n.options); err == nil {
				r.t.Fatalf("a node has started on the volume of another: %v", e.Stop())
			}
			volumeOf(n.options.Dir).Swap(volumeOf(other.options.Dir))
			r.start(n, other)
		},
	}
	for _, a := range ailment.Table(ailment.Reserve | ailment.StateMachine | ailment.Connections) {
		faults[a.Name] = func() {
			cure := a.Inflict(r.hosts[n])
			r.work(d)
			cure()
			eventually(r.t, "the node has measured its space", func() bool { return a.Fatal || !n.Status().Low })
			if a.Fatal {
				n.crash()
				r.start(n)
			}
		}
	}
	return faults
}

// A seed repeats the faults, but not the order in which goroutines run.
func TestRandomFaultsLoseNoAcknowledgedCommand(t *testing.T) {
	t.Parallel()
	for seed := range size.Among[uint64](3, 6, 20) {
		t.Run(fmt.Sprint("seed ", seed), simulated(func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			r := &faultRun{t: t, nodes: often(newNodes(t, 3)), hosts: map[*testNode]*ailment.Host{}}
			for i, n := range r.nodes {
				h := &ailment.Host{Volume: volumeOf(n.options.Dir), Address: n.options.Self, Peers: slices.Delete(slices.Clone(n.options.Peers), i, i+1)}
				r.hosts[n] = h
				n.options.Logger = slog.New(slog.NewTextHandler(h.Log.Before(io.Discard), nil))
				n.options.ReserveBytes = ailment.ReserveBytes
				n.options.AutoRebuild = true
				volumeOf(n.options.Dir).Resize(spaceMargin / 2 << random.IntN(4))
				r.start(n)
				n.options.Init = false
			}
			r.check()
			for range 25 {
				order := random.Perm(len(r.nodes))
				faults := r.faults(r.nodes[order[0]], r.nodes[order[1]], 50*time.Millisecond<<random.IntN(9))
				name := slices.Sorted(maps.Keys(faults))[random.IntN(len(faults))]
				t.Logf("%s of the nodes %v", name, order[:2])
				r.work(100 * time.Millisecond)
				faults[name]()
				if acknowledged := r.check(); acknowledged < r.proposed/3 {
					t.Fatalf("only %d of %d commands were acknowledged", acknowledged, r.proposed)
				}
			}
		}))
	}
}

func TestARunningNodeIsInspectedInSimulatedTime(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		propose(t, n, "a")
		for dir, running := range map[string]bool{n.options.Dir: true, volumeOf(n.options.Dir).Copy().Dir(): false} {
			folder, err := inspect.Open(dir, inspect.Options{})
			must(t, err)
			if strings.HasPrefix(folder.How(), "running") != running {
				t.Errorf("%s was read as %s", dir, folder.How())
			}
			must(t, folder.Close())
		}
	})
}
