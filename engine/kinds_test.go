package engine

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/testutil/size"

	"github.com/hashicorp/go-hclog"
)

// votes waits until the node at an address votes, and the change of the voters is complete.
func votes(t *testing.T, at *testNode, address string) {
	t.Helper()
	eventually(t, address+" votes", func() bool {
		st := at.Status()
		return !st.Changing && slices.ContainsFunc(st.Members, func(m Member) bool { return m.Address == address && m.Voter })
	})
}

func TestALearnerVotesOnlyAfterItsPromotion(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 2)
		full, learner := nodes[0], nodes[1]
		full.options.Peers = full.options.Peers[:1]
		learner.options.Peers, learner.options.Init, learner.options.Join = full.options.Peers, false, true
		full.start()
		added, err := full.AddMemberAs(patient(t), learner.options.Self, KindLearner)
		must(t, err)
		learner.start()
		if want := (Member{ID: learner.ID(), Address: learner.options.Self, Kind: KindLearner}); added != want {
			t.Errorf("added %+v, want %+v", added, want)
		}
		propose(t, full, "a")
		propose(t, learner, "b")
		agree(t, nodes, 2)
		time.Sleep(10 * time.Second) // an ordinary member would request its vote many times
		if m := full.Members(); len(m) != 2 || m[1].Voter || m[1].Kind != KindLearner {
			t.Fatalf("members %+v", m)
		}
		learner.stop()
		propose(t, full, "c") // it is still a majority
		learner.start()
		for range 2 { // the second time has no effect
			must(t, full.PromoteMember(patient(t), learner.ID()))
		}
		votes(t, full, learner.options.Self)
		agree(t, nodes, 3)
	})
}

func TestTwoNodesAndAWitnessSurviveTheFailureOfEachOne(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		o := Options{Dir: filepath.Join(t.TempDir(), "witness"), Self: freeAddresses(t, 1)[0], Peers: nodes[0].options.Peers, Join: true, Witness: true}
		_, err := nodes[0].AddMemberAs(patient(t), o.Self, KindWitness)
		must(t, err)
		full := o
		full.Witness = false
		if _, err := Start(patient(t), full); !errors.Is(err, ErrNotMember) {
			t.Fatalf("a witness that starts as a full node: %v", err)
		}
		witness, err := Start(patient(t), o)
		must(t, err)
		t.Cleanup(func() { _ = witness.Stop() })
		votes(t, nodes[0], o.Self)
		count := uint64(0)
		for i, n := range nodes {
			other := nodes[1-i]
			n.stop()
			propose(t, other, "a")
			n.start()
			count++
			agree(t, nodes, count)
		}
		if err := witness.Read(patient(t)); !errors.Is(err, ErrWitness) {
			t.Errorf("a read at the witness: %v", err)
		}
		if err := nodes[0].Transfer(patient(t), witness.ID()); !errors.Is(err, ErrConflict) {
			t.Errorf("leadership for the witness: %v", err)
		}
		must(t, witness.Stop())
		propose(t, nodes[0], "b") // the full nodes are a majority

		// A store keeps its kind.
		if _, err := Start(patient(t), full); !errors.Is(err, ErrWrongStore) {
			t.Errorf("the store of a witness, started as a full node: %v", err)
		}
		nodes[1].stop()
		other := nodes[1].options
		other.Machine, other.Init, other.Witness = nil, false, true
		if _, err := Start(patient(t), other); !errors.Is(err, ErrWrongStore) {
			t.Errorf("the store of a full node, started as a witness: %v", err)
		}
		if witness, err = Start(patient(t), o); err != nil {
			t.Fatal(err)
		}
		propose(t, nodes[0], "c")
	})
}

func TestAWitnessCountsForARemovalOnlyWhileItRuns(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		witness := nodes[2]
		for _, n := range nodes {
			n.options.Peers = n.options.Peers[:2]
		}
		witness.options.Init, witness.options.Join, witness.options.Witness = false, true, true
		startAll(nodes[:2])
		_, err := nodes[0].AddMemberAs(patient(t), witness.options.Self, KindWitness)
		must(t, err)
		must(t, witness.startWithOptions())
		votes(t, nodes[0], witness.options.Self)
		witness.stop()
		if err := nodes[0].RemoveMember(patient(t), 2); !errors.Is(err, ErrConflict) || !strings.Contains(err.Error(), witness.options.Self) {
			t.Fatalf("error %v; want a conflict that names the witness", err)
		}
		must(t, witness.startWithOptions())
		time.Sleep(time.Second) // the leader hears the witness
		must(t, nodes[0].RemoveMember(patient(t), 2))
		nodes[1].stop()
		propose(t, nodes[0], "a")
	})
}

func TestATimeoutBesideAWitnessNamesTheMemberWithTheData(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		witness := nodes[2]
		for _, n := range nodes {
			n.options.Peers = n.options.Peers[:2]
		}
		witness.options.Init, witness.options.Join, witness.options.Witness = false, true, true
		startAll(nodes[:2])
		_, err := nodes[0].AddMemberAs(patient(t), witness.options.Self, KindWitness)
		must(t, err)
		must(t, witness.startWithOptions())
		votes(t, nodes[1], witness.options.Self)
		nodes[1].stop()
		lacksFrom := nodes[0].Status().Applied + 1
		command := longCommand(0, MaxCommand)
		eventually(t, "the witness has deleted votes that node 2 lacks", func() bool {
			_, err := nodes[0].List().Append(patient(t), slices.Repeat([][]byte{command}, 100))
			must(t, err)
			return witness.Status().Trim > lacksFrom
		})
		nodes[0].stop()
		cause := "is on member 1 (" + nodes[0].options.Self
		unlogged, logged := context.WithCancel(t.Context())
		defer logged()
		wrongCause := cancelAt{"does not promise in time", func() { t.Error("the log blames slow voters") }}
		nodes[1].options.Log = hclog.New(&hclog.LoggerOptions{Output: io.MultiWriter(cancelAt{cause, logged}, wrongCause)})
		nodes[1].start()
		for second := range size.Pick(30, 120) { // it is elected, gives up, and is elected again
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, err := nodes[1].Propose(ctx, nil)
			for _, err := range []error{err, nodes[1].Read(ctx), nodes[1].Settle(ctx)} {
				if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), cause) {
					t.Errorf("second %d: %v", second, err)
				}
			}
			cancel()
			if second == 5 && unlogged.Err() == nil {
				t.Error("the log does not name the cause")
			}
		}
	})
}

// awaitMissingData waits until the timeout of a read at a node names the member that has the data.
func awaitMissingData(t *testing.T, at, holder *testNode) {
	t.Helper()
	eventually(t, "the error names the member", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		err := at.Read(ctx)
		return errors.Is(err, context.DeadlineExceeded) && strings.Contains(err.Error(), "is on member "+holder.ID().String()+" ("+holder.options.Self)
	})
}

func TestANodeThatMissedTheWitnessNamesTheMemberWithTheData(t *testing.T) {
	t.Parallel()
	for name, knowsWitness := range map[string]bool{"its vote": true, "its addition": false} {
		t.Run(name, simulated(func(t *testing.T) {
			// The third full node lets the members change without the second one.
			nodes := newNodes(t, 4)
			away, witness := nodes[1], nodes[3]
			for _, n := range nodes {
				n.options.Peers = n.options.Peers[:3]
			}
			witness.options.Init = false
			witness.options.Join = true
			witness.options.Witness = true
			startAll(nodes[:3])
			eventually(t, "it knows all stores", func() bool { return len(away.node.Bindings()) == 3 })
			if !knowsWitness {
				away.stop()
			}
			_, err := nodes[0].AddMemberAs(patient(t), witness.options.Self, KindWitness)
			must(t, err)
			if knowsWitness {
				must(t, away.Read(patient(t)))
				away.stop()
			}
			must(t, witness.startWithOptions())
			votes(t, nodes[0], witness.options.Self)
			must(t, nodes[0].RemoveMember(patient(t), 3))
			eventually(t, "the witness knows of the removal", func() bool { return len(witness.Members()) == 3 })
			nodes[2].stop()
			nodes[0].stop()
			away.start()
			awaitMissingData(t, away, nodes[0])
		}))
	}
}
