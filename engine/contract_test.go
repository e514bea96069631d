package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"
)

func TestNothingIsDoneForAContextThatHasEnded(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 1)
		propose(t, nodes[0], "a")
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		for range 2000 {
			if _, err := nodes[0].Propose(ctx, []byte("never")); !errors.Is(err, ErrNotDone) || !errors.Is(err, context.Canceled) {
				t.Fatalf("Propose: %v", err)
			}
			if _, err := nodes[0].List().Append(ctx, [][]byte{[]byte("never")}); !errors.Is(err, context.Canceled) || errors.Is(err, ErrUnknown) {
				t.Fatalf("Append: %v", err)
			}
			if err := nodes[0].AddMember(ctx, "127.0.0.1:1"); !errors.Is(err, context.Canceled) || errors.Is(err, ErrUnknown) {
				t.Fatalf("AddMember: %v", err)
			}
		}
		propose(t, nodes[0], "b")
		if n := look(t, nodes[0]).Count; n != 2 || len(nodes[0].Members()) != 1 {
			t.Errorf("%d commands were applied, want 2; members %v", n, nodes[0].Members())
		}
	})
}

func TestAfterAReadTheMachineHasWhatWasAcknowledged(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 2)
		hold := make(chan struct{})
		nodes[1].machine.before = func([]byte) { <-hold }
		startAll(nodes)
		propose(t, nodes[0], "a")
		passed := make(chan error, 1)
		go func() { passed <- nodes[1].Read(patient(t)) }()
		eventually(t, "the list has the command", func() bool { return nodes[1].List().View().Length() == 1 })
		time.Sleep(time.Second)
		select {
		case err := <-passed:
			t.Errorf("Barrier returned before the machine had applied the command: %v", err)
		default:
		}
		close(hold)
		if err := <-passed; err != nil {
			t.Error(err)
		}
	})
}

func TestAStoppedNodeKnowsNoLeader(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 1)
		propose(t, nodes[0], "a")
		news := nodes[0].WatchLeader(t.Context())
		if now := nodes[0].Leader(); !now.Leads {
			t.Fatalf("single node does not lead: %+v", now)
		}
		nodes[0].stop()
		if now := nodes[0].Leader(); now != (Leader{}) {
			t.Errorf("after Stop: %+v", now)
		}
		last := Leader{ID: 99}
		for now := range news {
			last = now
		}
		if last != (Leader{}) {
			t.Errorf("the last event is %+v", last)
		}
	})
}

func TestWithoutAnotherVoterTheLeadershipStays(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 1)
		propose(t, nodes[0], "a")
		if err := nodes[0].Transfer(patient(t), 0); !errors.Is(err, ErrConflict) {
			t.Errorf("to any other node: %v", err)
		}
		if err := nodes[0].Transfer(patient(t), nodes[0].ID()); err != nil {
			t.Errorf("to itself: %v", err)
		}
	})
}

func TestAnAddressThatNobodyCanDialIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 1)
		for _, address := range []string{"", ":7000", "127.0.0.1:0", "a b", "http://n1:7000"} {
			if err := nodes[0].AddMember(patient(t), address); !errors.Is(err, ErrConflict) {
				t.Errorf("AddMember %q: %v", address, err)
			}
			if err := nodes[0].ReplaceMember(patient(t), 1, address); !errors.Is(err, ErrConflict) {
				t.Errorf("ReplaceMember %q: %v", address, err)
			}
		}
		must(t, nodes[0].AddMember(patient(t), "127.0.0.9")) // with the port of Options.Self
		if members := nodes[0].Members(); len(members) != 2 || members[1].Address != "127.0.0.9:5000" {
			t.Errorf("members %v", members)
		}
	})
}

// errgroup makes the first error the cause of the context that the other commands share.
func TestAnErrorHasOneOutcomeWhateverEndedItsContext(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 1)
		hold := make(chan struct{})
		nodes[0].machine.before = func([]byte) { <-hold }
		nodes[0].start()
		defer close(hold)
		for i, other := range []error{ErrNotDone, ErrUnknown} {
			ctx, cancel := context.WithCancelCause(patient(t))
			inFlight := nodes[0].Begin([]byte("a"))
			eventually(t, "the command is in the list", func() bool { return nodes[0].List().View().Length() > uint64(i) })
			cancel(fmt.Errorf("%w: another command: %w", other, ErrBusy))
			if _, err := inFlight.Wait(ctx); !errors.Is(err, ErrUnknown) || errors.Is(err, ErrNotDone) || !errors.Is(err, ErrBusy) {
				t.Errorf("in flight, after %v: %v", other, err)
			}
			if _, err := nodes[0].Propose(ctx, []byte("b")); !errors.Is(err, ErrNotDone) || errors.Is(err, ErrUnknown) {
				t.Errorf("never sent, after %v: %v", other, err)
			}
			if _, err := nodes[0].List().Append(ctx, [][]byte{[]byte("b")}); errors.Is(err, ErrUnknown) {
				t.Errorf("Append, never sent, after %v: %v", other, err)
			}
		}
	})
}

// careless is a machine whose Snapshot writes until a write fails, and then returns no error.
type careless struct {
	began chan struct{}
	used  bool
}

func (c *careless) Apply([]byte) any      { c.used = true; return nil }
func (*careless) Restore(io.Reader) error { return nil }
func (c *careless) Snapshot(w io.Writer) error {
	if !c.used { // the initial state is not for an image
		return nil
	}
	close(c.began)
	for err := error(nil); err == nil; time.Sleep(time.Millisecond) {
		_, err = w.Write(make([]byte, 1024))
	}
	return nil
}

func TestAnImageThatStopCutShortIsNotKept(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := often(newNodes(t, 1))[0]
		c := &careless{began: make(chan struct{})}
		n.options.Machine = c
		e, err := Start(patient(t), n.options)
		must(t, err)
		go func() {
			for {
				if _, err := e.Propose(context.Background(), make([]byte, 8<<10)); err != nil {
					return
				}
			}
		}()
		<-c.began
		must(t, e.Stop())
		n.options.Machine = &careless{began: make(chan struct{})}
		again, err := Start(patient(t), n.options)
		must(t, err)
		defer again.Stop()
		if newest := again.node.Images().Newest; newest.Index != 0 {
			t.Errorf("incomplete image was kept: %+v", newest)
		}
	})
}
