package engine

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"paxos/protocol"
)

func TestSettleWaitsForCommandsInFlight(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		for _, n := range nodes {
			n.options.CommandBytes = MaxLargeCommand
			n.start()
		}
		var want uint64
		for _, n := range nodes {
			must(t, n.Settle(patient(t))) // the first call takes more rounds, in which commands would arrive anyway
			for _, size := range []int{0, 1, MaxCommand, 10 * MaxCommand} {
				_, err := n.BeginContext(patient(t), make([]byte, size))
				must(t, err)
				want++
				must(t, n.Settle(patient(t)))
				n.Look(func() {
					if n.machine.Count != want {
						t.Errorf("node %d has applied %d commands, want %d", n.ID(), n.machine.Count, want)
					}
				})
			}
		}
		if got := nodes[2].Status().Sessions; got != len(nodes) {
			t.Errorf("%d sessions, although no node has restarted", got)
		}
	})
}

func TestSettleFailsWhileTheOutcomeIsOpen(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		n := nodes[0]
		must(t, n.Settle(patient(t)))
		nodes[1].stop()
		if err := unknown(t, n, "a"); !errors.Is(err, ErrUnknown) {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		if err := n.Settle(ctx); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrNotDone) {
			t.Errorf("without a majority: %v", err)
		}
		nodes[1].start()
		must(t, n.Settle(patient(t)))
		agree(t, nodes, 1)
		n.stop()
		if err := n.Settle(patient(t)); !errors.Is(err, ErrStopped) {
			t.Errorf("after Stop: %v", err)
		}
	})
}

func TestSettleNeedsAMachine(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		must(t, n.startWithOptions())
		if err := n.Settle(patient(t)); !errors.Is(err, errNoMachine) {
			t.Error(err)
		}
	})
}

// A client's session stands for the session of an earlier release, and its command for one that was delayed.
func TestSettleEndsEarlierSessionsOnAllNodesAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		session, err := nodes[0].List().OpenSession(patient(t), protocol.Nonce([]byte("of release 0.4..")))
		must(t, err)
		for _, n := range nodes {
			propose(t, n, "a")
		}
		stopAll(nodes)
		startAll(nodes)
		const commands = 100
		var all sync.WaitGroup
		for _, n := range nodes {
			all.Go(func() { overwrite(t, n, commands) })
			all.Go(func() {
				if err := n.Settle(patient(t)); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if _, err := nodes[0].List().AppendIn(patient(t), session, 1, [][]byte{nil}); err == nil {
			t.Error("a command of the earlier session was applied")
		}
		agree(t, nodes, 3*(1+commands))

		session, err = nodes[0].List().OpenSession(patient(t), protocol.Nonce([]byte("opened afterward")))
		must(t, err)
		must(t, nodes[0].Settle(patient(t)))
		if _, err := nodes[0].List().AppendIn(patient(t), session, 1, [][]byte{nil}); err != nil {
			t.Errorf("a second Settle has ended a session: %v", err)
		}
	})
}
