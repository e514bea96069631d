package engine

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"
)

func TestATransferToAStoppedNodeIsRefusedWithoutAnElection(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		must(t, nodes[0].Transfer(patient(t), 1))
		nodes[2].stop()
		propose(t, nodes[1], "a")
		before := nodes[0].Status().Ballot
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if err := nodes[1].Transfer(ctx, 3); !errors.Is(err, ErrConflict) || !strings.Contains(err.Error(), "server 3 does not answer") {
			t.Errorf("Transfer: %v", err)
		}
		if after := nodes[0].Status().Ballot; after != before {
			t.Errorf("the ballot went from %v to %v", before, after)
		}
	})
}

// slowlyUnreadable is a machine whose Restore fails after its node has had the time to ask for a vote.
type slowlyUnreadable struct{ unreadable }

func (slowlyUnreadable) Restore(io.Reader) error {
	time.Sleep(5 * time.Second)
	return errBroken
}

func TestAJoinerWhoseRestoreFailsGetsNoVote(t *testing.T) {
	simulate(t, func(t *testing.T) {
		first, err := Start(patient(t), Options{Dir: t.TempDir(), Self: "127.0.0.1:0", Init: true, Preloaded: true, Machine: &registers{}})
		must(t, err)
		defer first.Stop()
		joiner, err := Start(patient(t), Options{Dir: t.TempDir(), Self: "127.0.0.1:0", Peers: []string{first.Address()}, JoinLater: true, Machine: slowlyUnreadable{}})
		must(t, err)
		defer joiner.Stop()
		must(t, first.AddMember(patient(t), joiner.Address()))
		eventually(t, "the joiner has failed", func() bool { return errors.Is(joiner.Err(), ErrMachine) })
		if members := first.Members(); members[1].Voter {
			t.Fatalf("the joiner votes: %v", members)
		}
		must(t, first.RemoveMember(patient(t), joiner.ID()))
	})
}
