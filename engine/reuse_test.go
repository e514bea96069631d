package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testbed"
)

// tally counts each command.
type tally struct {
	counts map[string]int
	merges bool                  // its mistake: Restore keeps old keys
	extra  func(io.Writer) error // called at the end of Snapshot, if set
}

func (m *tally) Apply(command []byte) any {
	m.counts[string(command)]++
	return uint64(m.counts[string(command)])
}

func (m *tally) Snapshot(w io.Writer) error {
	if err := json.NewEncoder(w).Encode(m.counts); err != nil || m.extra == nil {
		return err
	}
	return m.extra(w)
}

func (m *tally) Restore(r io.Reader) error {
	if !m.merges {
		clear(m.counts)
	}
	return json.NewDecoder(r).Decode(&m.counts)
}

// adapter wraps a machine, as programs do that come from another library.
type adapter struct{ Machine }

func TestASecondStartHasTheRightStateOrFails(t *testing.T) {
	t.Parallel()
	seed := func() map[string]int { return map[string]int{"seed": 7} }
	pad := func(w io.Writer, size int) error { _, err := w.Write(make([]byte, size)); return err }
	var snapshots atomic.Int32
	for name, c := range map[string]struct {
		machine tally
		refused string // the kinds of the second start
	}{
		"plain":             {},
		"snapshots vary":    {machine: tally{extra: func(w io.Writer) error { return pad(w, int(snapshots.Add(1))) }}},
		"Restore merges":    {tally{merges: true}, "same"},
		"large first state": {machine: tally{extra: func(w io.Writer) error { return pad(w, 2<<20) }}},
		"Snapshot fails":    {tally{extra: func(io.Writer) error { return errBroken }}, "same reset"},
		"Snapshot panics":   {tally{extra: func(io.Writer) error { panic("not implemented") }}, "same reset"},
	} {
		for _, second := range []string{"same", "reset", "new"} {
			t.Run(name+"/"+second, simulated(func(t *testing.T) {
				n := newNodes(t, 1)[0]
				m := new(c.machine)
				m.counts = seed()
				n.options.Machine = adapter{m}
				must(t, n.startWithOptions())
				propose(t, n, "a")
				n.stop()
				if second == "new" {
					m = new(c.machine)
				}
				if second != "same" {
					m.counts = seed()
				}
				n.options.Machine = adapter{m}
				err := n.startWithOptions()
				if strings.Contains(c.refused, second) {
					if !errors.Is(err, ErrMachine) {
						t.Fatalf("Start: %v, want ErrMachine; the state is %v", err, m.counts)
					}
					return
				}
				must(t, err)
				if got := fmt.Sprint(m.counts); got != "map[a:1 seed:7]" {
					t.Errorf("the state is %s", got)
				}
			}))
		}
	}
}

func TestAUsedMachineIsResetInANewWrapper(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		for starts := range uint64(3) {
			n.options.Machine = &snapshotter{registers: n.machine, t: t, persist: encode}
			must(t, n.startWithOptions())
			propose(t, n, "a")
			agree(t, []*testNode{n}, starts+1)
			n.stop()
		}
	})
}

func TestAMachineIsResetAfterAStartThatTimedOut(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		overwrite(t, n, 10)
		n.stop()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		launched := make(chan *Engine, 1)
		n.machine = &registers{before: func([]byte) {
			cancel()
			<-(<-launched).life.Done()
		}}
		n.options.Machine = n.machine
		e, err := launch(ctx, n.options)
		must(t, err)
		launched <- e
		if err := e.awaitMachine(ctx); !errors.Is(err, context.Canceled) || n.machine.Count != 1 {
			t.Fatalf("%v after %d commands", err, n.machine.Count)
		}
		n.machine.before = nil
		must(t, n.startWithOptions())
		agree(t, []*testNode{n}, 10)
	})
}

func TestAMachineIsResetAfterARebuild(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 3), 10)
		n := nodes[2]
		must(t, n.TakeImage(patient(t))) // the others have none, so the new store begins with the first command
		n.stop()
		n.machine = &registers{}
		n.options.Machine = &adapter{n.machine}
		must(t, n.startWithOptions())
		n.node.Fail(ErrDamaged)
		<-n.Done()
		n.garble(datadir.Database)
		n.options.Machine = &adapter{n.machine}
		must(t, n.startWithOptions())
		agree(t, nodes, 10)
	})
}

func TestAMachineIsResetWhenItJoinsAgainInAnotherFolder(t *testing.T) {
	simulate(t, func(t *testing.T) {
		first := startAnywhere(t, &registers{}, Options{Init: true})
		propose(t, first, "a")
		m := &registers{}
		for range 2 {
			n := startAnywhere(t, m, Options{Peers: []string{first.Address()}, JoinLater: true})
			_, err := first.AddMemberAs(patient(t), n.Address(), KindLearner)
			must(t, err)
			agree(t, []*testNode{first, n}, 1)
			n.stop()
		}
	})
}

func TestANewClusterInTheSameFolderHasItsOwnInitialState(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		for seed := range uint64(2) {
			n.machine.state = state{Count: seed}
			n.options.Machine = n.machine
			must(t, n.startWithOptions())
			n.stop()
			must(t, n.startWithOptions())
			propose(t, n, "a")
			agree(t, []*testNode{n}, seed+1)
			n.stop()
			must(t, os.RemoveAll(n.options.Dir))
		}
	})
}

// slowView is a Snapshotter whose Persist returns when the channel is closed.
type slowView struct{ stuck }

func (v slowView) PrepareSnapshot() (Snapshot, error) { return v, nil }
func (v slowView) Persist(io.Writer) error            { <-v.stuck; return nil }
func (slowView) Release()                             {}

func TestTheInitialStateOfASnapshotterHoldsUpNoCommand(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		hold := make(stuck)
		defer close(hold)
		n.options.Machine = slowView{hold}
		must(t, n.startWithOptions())
		_, err := n.Propose(patient(t), nil)
		must(t, err)
	})
}

func TestAUsedMachineIsResetInAWrapperOfAnotherType(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		propose(t, n, "a")
		n.stop()
		n.options.Machine = adapter{n.machine}
		must(t, n.startWithOptions())
		agree(t, []*testNode{n}, 1)
	})
}

// board is a large machine whose commands only move its bytes.
type board struct{ cells []byte }

func (b *board) Apply([]byte) any           { slices.Reverse(b.cells); return uint64(0) }
func (b *board) Snapshot(w io.Writer) error { _, err := w.Write(b.cells); return err }
func (b *board) Restore(r io.Reader) error  { _, err := io.ReadFull(r, b.cells); return err }

func TestAMachineWithItsBytesInAnotherOrderIsNotNew(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		m := &board{append(make([]byte, 2<<20), 1)}
		n.options.Machine = m
		must(t, n.startWithOptions())
		propose(t, n, "a")
		n.stop()
		must(t, n.startWithOptions())
		if m.cells[0] != 1 {
			t.Error("the command was applied twice")
		}
	})
}

func TestALargeMachineWhoseSnapshotsVaryStartsAfterAReset(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		entries := append(make([]byte, 2<<20), 1)
		m := &tally{extra: func(w io.Writer) error {
			slices.Reverse(entries) // like the order of a map
			_, err := w.Write(entries)
			return err
		}}
		n.options.Machine = m
		for starts := range uint64(2) {
			m.counts = map[string]int{}
			must(t, n.startWithOptions())
			if got := propose(t, n, "a"); got != starts+1 {
				t.Errorf("%d commands, want %d", got, starts+1)
			}
			n.stop()
		}
	})
}

func TestWithoutATemporaryFolderOnlyALargeUsedMachineIsRefused(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		nodes := []*testNode{startCluster(t, 1)[0], newNodes(t, 1)[0]}
		small, large := nodes[0], nodes[1]
		t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
		m := &board{append(make([]byte, 2<<20), 1)}
		large.options.Machine = m
		must(t, large.startWithOptions())
		propose(t, small, "a")
		propose(t, large, "a")
		stopAll(nodes)
		must(t, small.startWithOptions())
		large.wantMachineRefused("missing")
		slices.Reverse(m.cells)
		must(t, large.startWithOptions())
	})
}

func TestAStopDuringTheFirstSnapshotDoesNotWaitForIt(t *testing.T) {
	t.Parallel()
	slowly := func(w io.Writer) (err error) {
		for i := 0; i < 4 && err == nil; i++ {
			_, err = w.Write(make([]byte, 1<<20))
			time.Sleep(time.Minute)
		}
		return err
	}
	for _, kind := range []string{"blocking", "in the background"} {
		t.Run(kind, simulated(func(t *testing.T) {
			n := newNodes(t, 1)[0]
			m := &tally{counts: map[string]int{}, extra: slowly}
			n.options.Machine = viewedTally{m}
			if kind == "blocking" {
				n.options.Machine = m
			}
			must(t, n.startWithOptions())
			n.Begin([]byte("a"))
			time.Sleep(10 * time.Second)
			began := time.Now()
			n.stop()
			if took := time.Since(began); took > 3*time.Minute {
				t.Errorf("Stop has waited %v, for the whole snapshot", took)
			}
			m.extra = nil
			if kind != "blocking" { // the command has changed the machine, and its initial state is lost
				n.wantMachineRefused("pass a new machine")
				return
			}
			must(t, n.startWithOptions())
			if got := propose(t, n, "a"); got != 2 {
				t.Errorf("%d commands, want 2", got)
			}
		}))
	}
}

// viewedTally is a tally as a Snapshotter, and as its Snapshot.
type viewedTally struct{ *tally }

func (v viewedTally) PrepareSnapshot() (Snapshot, error) {
	return viewedTally{&tally{counts: maps.Clone(v.counts), extra: v.extra}}, nil
}
func (v viewedTally) Persist(w io.Writer) error { return v.Snapshot(w) }
func (viewedTally) Release()                    {}

// Such a machine may have no state until Restore.
func TestAMachineThatMustBeginWithAnImageIsNotAskedForASnapshot(t *testing.T) {
	simulate(t, func(t *testing.T) {
		first, late := founderAndJoiner(t)
		first.options.Preloaded = true
		first.start()
		propose(t, first, "a")
		first.stop()
		first.options.Init = false
		first.options.Preloaded = false
		first.start()
		late.options.Machine = late.machine
		for range 2 { // the second store is empty beside a used machine, as after a rebuild
			added, err := first.AddMemberAs(patient(t), late.options.Self, KindLearner)
			must(t, err)
			must(t, late.startWithOptions())
			agree(t, []*testNode{first, late}, 1)
			late.stop()
			must(t, errors.Join(first.RemoveMember(patient(t), added.ID), os.RemoveAll(late.options.Dir)))
		}
		if count := first.machine.snapshots.Load() + late.machine.snapshots.Load(); count > 0 {
			t.Errorf("%d snapshots", count)
		}
	})
}

// moveFolder makes the next start of a stopped node the first one that this process knows.
func (n *testNode) moveFolder() {
	moved := filepath.Join(n.t.TempDir(), "moved")
	must(n.t, os.Rename(n.options.Dir, moved))
	n.options.Dir = moved
}

// wantMachineRefused starts a node with the machine in its options. It must fail with ErrMachine, at once or before a read succeeds.
func (n *testNode) wantMachineRefused(reason string) {
	n.t.Helper()
	err := n.startWithOptions()
	if err == nil {
		if n.Read(patient(n.t)) == nil {
			n.t.Error("the machine can be read")
		}
		err = n.Stop()
		n.Engine = nil
	}
	if !errors.Is(err, ErrMachine) || !strings.Contains(err.Error(), reason) {
		n.t.Fatalf("error %v, want ErrMachine with %q", err, reason)
	}
}

// holdNext blocks the next command in a machine, until release is closed.
func holdNext(m *registers) (entered, release chan struct{}) {
	entered, release = make(chan struct{}), make(chan struct{})
	m.before = func([]byte) {
		m.before = nil
		close(entered)
		<-release
	}
	return entered, release
}

// keptHandle is another value for the same database.
type keptHandle struct {
	*kept
	onApplied func()
}

func (h *keptHandle) Applied() uint64 {
	defer h.onApplied()
	return h.kept.Applied()
}

func TestAMachineThatAFailedEngineStillCallsIsRefused(t *testing.T) {
	for _, kind := range []string{"in memory", "preloaded", "durable", "new handle"} {
		t.Run(kind, simulated(func(t *testing.T) {
			n := newNodes(t, 1)[0]
			database := &kept{}
			n.machine = &database.registers
			entered, release := holdNext(n.machine)
			n.options.Machine = database
			if kind == "in memory" || kind == "preloaded" {
				n.options.Machine = n.machine
			}
			n.options.Preloaded = kind == "preloaded"
			n.options.Mount = true
			old, err := Start(patient(t), n.options)
			must(t, err)
			old.Begin([]byte("a"))
			<-entered
			old.node.Fail(errBroken)
			_ = old.node.Stop() // the store is unlocked
			asked := false
			if kind == "new handle" {
				n.options.Machine = &keptHandle{database, func() { asked = true }}
			}
			err = n.startWithOptions()
			close(release)
			<-old.Done()
			if !errors.Is(err, ErrMachine) || asked {
				t.Fatalf("%v; asked for its position: %t", err, asked)
			}
			must(t, n.startWithOptions())
			agree(t, []*testNode{n}, 1)
		}))
	}
}

func TestAMachineThatAFailedEngineStillCallsIsRefusedInAnotherFolder(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		n := nodes[2]
		nodes[0].start()
		entered, release := holdNext(n.machine)
		n.options.Machine = n.machine
		old, err := Start(patient(t), n.options)
		must(t, err)
		propose(t, nodes[0], "a")
		<-entered
		old.node.Fail(errBroken)
		time.Sleep(time.Second)
		nodes[1].options.Machine = n.machine
		err = nodes[1].startWithOptions()
		close(release)
		<-old.Done()
		if !errors.Is(err, ErrMachine) {
			t.Fatal(err)
		}
	})
}

func TestANewMachineNeverGetsAStateThatAnImageHasReplaced(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 3), 10)
		n := nodes[2]
		must(t, n.TakeImage(patient(t)))
		n.stop()
		n.moveFolder()
		n.options.Machine = &registers{state: state{Count: 10}}
		must(t, n.startWithOptions())
		n.stop()
		n.garble(datadir.Database)
		n.options.Machine = &registers{}
		n.wantMachineRefused("either may be the initial one")
	})
}
