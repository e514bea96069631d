package engine

import (
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"
	"weak"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/discovery"
	"paxos/internal/lab/testbed"
)

func (n *testNode) awaitEnd() error {
	n.t.Helper()
	select {
	case <-n.Done():
	case <-patient(n.t).Done():
		n.t.Fatal("the engine still runs")
	}
	return n.Err()
}

func TestAnEngineThatEndsLogsWhy(t *testing.T) {
	simulate(t, func(t *testing.T) {
		for name, end := range map[string]func(n *testNode){
			"Stop": func(n *testNode) { n.start(); n.stop() },
			"disk": func(n *testNode) { n.start(); n.node.Fail(errBroken) },
			"JoinLater": func(n *testNode) {
				first := startCluster(t, 1)[0]
				_, err := first.AddMemberAs(patient(t), n.options.Self, KindWitness) // the wrong kind
				must(t, err)
				n.options.Peers = first.options.Peers
				n.options.Init = false
				n.options.JoinLater = true
				n.start()
			},
		} {
			var log strings.Builder
			n := newNodes(t, 1)[0]
			n.options.Log = hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Error})
			end(n)
			err := n.awaitEnd()
			if name == "Stop" && log.Len() > 0 || name != "Stop" && strings.Count(log.String(), err.Error()) != 1 {
				t.Errorf("%s: ended with %v, and logged %q", name, err, log.String())
			}
		}
	})
}

func TestAFailureIsLoggedWhileTheMachineHangs(t *testing.T) {
	simulate(t, func(t *testing.T) {
		logged, cancel := context.WithCancel(t.Context())
		defer cancel()
		n := newNodes(t, 1)[0]
		n.options.Log = hclog.New(&hclog.LoggerOptions{Output: cancelAt{errBroken.Error(), cancel}})
		n.machine.before = func([]byte) {
			n.node.Fail(errBroken)
			<-logged.Done()
		}
		n.start()
		n.Begin(nil)
		if err := n.awaitEnd(); !errors.Is(err, errBroken) {
			t.Error(err)
		}
	})
}

func TestWatchersDoNotKeepAStoppedEngineInMemory(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		n.WatchLeader(t.Context())
		n.WatchMembers(t.Context())
		propose(t, n, "a")
		n.stop()
		engine := weak.Make(n.Engine)
		machine := weak.Make(n.machine)
		*n = testNode{}
		eventually(t, "the engine and its machine are freed", func() bool {
			runtime.GC()
			return engine.Value() == nil && machine.Value() == nil
		})
	})
}

func TestAStoreUnderAnotherSelfWorksOrIsRefused(t *testing.T) {
	t.Parallel()
	stopped := func(t *testing.T, count int) []*testNode {
		nodes := startCluster(t, count)
		propose(t, nodes[0], "a")
		agree(t, nodes, 1)
		stopAll(nodes)
		return nodes
	}
	t.Run("alone", simulated(func(t *testing.T) {
		n := stopped(t, 1)[0]
		n.options.Self = freeAddresses(t, 1)[0]
		n.options.Peers = nil
		n.start()
		propose(t, n, "b")
	}))
	t.Run("another port", simulated(func(t *testing.T) {
		nodes := stopped(t, 2)
		n := nodes[0]
		n.options.Self = freeAddresses(t, 1)[0]
		if err := n.tryStart(); !errors.Is(err, ErrWrongStore) {
			t.Fatalf("Start: %v", err)
		}
		n.options.Self = n.options.Peers[0]
		startAll(nodes)
		agree(t, nodes, 1)
	}))
	t.Run("all members, mounted", simulated(func(t *testing.T) {
		nodes := stopped(t, 2)
		peers := freeAddresses(t, 2)
		for i, n := range nodes {
			n.options.Self = peers[i]
			n.options.Peers = peers
			n.options.Mount = true
			n.start()
			mount(t, n, nil)
		}
		for _, n := range nodes {
			if err := n.awaitEnd(); !errors.Is(err, ErrWrongStore) {
				t.Error(err)
			}
		}
	}))
	t.Run("another name, served late and not dialled", simulated(func(t *testing.T) {
		nodes := stopped(t, 2)
		nodes[1].options.Dial = func(context.Context, string) (net.Conn, error) { return nil, errBroken }
		n := nodes[0]
		n.options.Self = strings.Replace(n.options.Self, "127.0.0.1", "localhost", 1)
		n.options.Mount = true
		startAll(nodes)
		time.Sleep(2 * discovery.UsualPatience.Moved)
		mount(t, n, nil)
		n.members.WatchAddress(patient(t))
		must(t, n.Stop())
	}))
	t.Run("another name", simulated(func(t *testing.T) {
		nodes := stopped(t, 2)
		n := nodes[0]
		n.options.Self = strings.Replace(n.options.Self, "127.0.0.1", "localhost", 1)
		startAll(nodes)
		agree(t, nodes, 1)
		n.members.WatchAddress(patient(t)) // it returns with its verdict
		propose(t, n, "b")
	}))
}

// t.Fatal in a machine has the same effect.
func TestGoexitInTheMachineEndsTheEngine(t *testing.T) {
	t.Parallel()
	exit := func(io.Writer) error { runtime.Goexit(); return nil }
	for name, machine := range map[string]Machine{
		"Apply":    &registers{before: func([]byte) { runtime.Goexit() }},
		"Snapshot": &tally{counts: map[string]int{}, extra: exit},
		"Persist":  viewedTally{&tally{counts: map[string]int{}, extra: exit}},
	} {
		t.Run(name, simulated(func(t *testing.T) {
			n := newNodes(t, 1)[0]
			n.options.Machine = machine
			must(t, n.startWithOptions())
			if _, err := n.Propose(patient(t), nil); errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrNotDone) {
				t.Errorf("Propose: %v", err)
			}
			eventually(t, "the engine ends", func() bool { return errors.Is(n.Err(), ErrMachine) })
			if name == "Apply" {
				n.Look(func() { t.Error("half a command can be read") })
			}
		}))
	}
	t.Run("Restore", simulated(func(t *testing.T) {
		e := startRestoring(t, &restored{restore: func(int, *Engine, io.Reader) error { return exit(nil) }})
		eventually(t, "the engine ends", func() bool { return errors.Is(e.Err(), ErrMachine) })
		e.Look(func() { t.Error("half an image can be read") })
	}))
}
