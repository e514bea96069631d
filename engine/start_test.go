package engine

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// Only one of three nodes is restarted, so its state can come only from its own disk.
func TestAStartedNodeHasItsLocalStateWithoutTheOthers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := often(newNodes(t, 3))
		startAll(nodes)
		overwrite(t, nodes[0], 300)
		agree(t, nodes, 300)
		stopAll(nodes)
		last := nodes[2]
		slow := func([]byte) { time.Sleep(time.Millisecond) }
		last.machine.before = slow
		last.start()
		last.Look(func() {
			if last.machine.Count != 300 {
				t.Errorf("%d commands are applied, want 300", last.machine.Count)
			}
		})
	})
}

// stuck is a machine whose Restore blocks until the channel is closed.
type stuck chan struct{}

func (stuck) Apply([]byte) any          { return nil }
func (stuck) Snapshot(io.Writer) error  { return nil }
func (m stuck) Restore(io.Reader) error { <-m; return nil }

func TestStartWaitsAsLongAsItsContext(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := often(newNodes(t, 1))[0]
		n.start()
		overwrite(t, n, 200)
		eventually(t, "there is an image", func() bool { return n.node.Images().Newest.Index > 0 })
		n.stop()
		start := func(m stuck) {
			t.Helper()
			n.options.Machine = m
			ctx, cancel := context.WithTimeout(patient(t), 200*time.Millisecond)
			defer cancel()
			if _, err := Start(ctx, n.options); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("Start: %v", err)
			}
		}
		slow := make(stuck)
		time.AfterFunc(time.Second, func() { close(slow) })
		start(slow) // Start releases the store before it returns
		hanging := make(stuck)
		start(hanging)
		close(hanging)
		synctest.Wait() // the store is released
		n.start()
		agree(t, []*testNode{n}, 200)
	})
}

func TestShutdownWaitsAsLongAsItsContext(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		hold := make(chan struct{})
		began := make(chan struct{})
		n.machine.before = func([]byte) { close(began); <-hold }
		n.start()
		n.Begin([]byte("a"))
		<-began
		ctx, cancel := context.WithTimeout(patient(t), 50*time.Millisecond)
		defer cancel()
		if err := n.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("while Apply hangs: %v", err)
		}
		close(hold)
		if err := n.Shutdown(patient(t)); err != nil {
			t.Errorf("afterwards: %v", err)
		}
		if err := n.Shutdown(ctx); err != nil {
			t.Errorf("stopped node, expired context: %v", err)
		}
	})
}

func TestErrReportsWhetherTheEndWasClean(t *testing.T) {
	simulate(t, func(t *testing.T) {
		for _, reason := range []error{nil, errBroken} {
			n := newNodes(t, 1)[0]
			n.options.Name = "orders"
			n.start()
			if n.Name() != "orders.server-1" {
				t.Errorf("its name is %q", n.Name())
			}
			select {
			case <-n.Done():
				t.Error("done while it runs")
			default:
			}
			if reason == nil {
				n.stop()
			} else {
				n.node.Fail(reason)
			}
			<-n.Done()
			if err := n.Err(); !errors.Is(err, reason) {
				t.Errorf("after %v: %v", reason, err)
			}
		}
	})
}

// A second call that waited for a mutex would stop simulated time, and this test would hang.
func TestEachShutdownHasItsOwnLimit(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts := startHosts(t, 1)
		n := startGroup(t, hosts, "g")[0]
		n.machine.before = func([]byte) { time.Sleep(time.Minute) }
		n.Begin([]byte("a"))
		time.Sleep(5 * time.Second)
		for range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if err := n.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("while Apply hangs: %v", err)
			}
			cancel()
		}
	})
}
