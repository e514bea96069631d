// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"testing"
	"time"

	"paxos/protocol"
)

const limpDelay = 50 * time.Millisecond

func newOrderedCluster(t *testing.T, voters int) *manualCluster {
	w := newManualCluster(t, 1, voters)
	w.quiet = true
	w.ordered = true
	w.far = 100 * time.Microsecond
	return w
}

// wantSameLeader lets time pass, in which no server may begin an election.
func (w *manualCluster) wantSameLeader(leader *manualHost) {
	w.t.Helper()
	before := candidacies(w.hosts)
	w.pass(30 * time.Second)
	w.expectNoElection(leader, before)
}

func TestALimpingLeaderWithAHigherPriorityStays(t *testing.T) {
	w := newOrderedCluster(t, 3)
	leader := w.ranked(1, 0, 0)[0]
	w.until("the preferred server leads", leader.process.Leads)
	leader.wire.far = limpDelay
	w.wantSameLeader(leader)
	for _, h := range w.hosts {
		if got := h.currentStatus().QuorumRoundTrip; got.Round(limpDelay) != 2*limpDelay {
			t.Errorf("%v reports a round trip of %v", h.peer, got)
		}
	}
}

func TestANamedLeaderStaysUntilItBecomesSlower(t *testing.T) {
	w := newOrderedCluster(t, 3)
	leader, named := leaders(w.ranked(0, 0, 0))
	named.wire.far = limpDelay / 2
	w.pass(2 * time.Second)
	leader.process.TransferLeadership(named.peer.ID)
	w.until("the named server leads", named.process.Leads)
	w.wantSameLeader(named)
	named.wire.far = 3 * limpDelay
	w.until("it hands over", func() bool { return !named.process.Leads() })
}

func TestALeaderThatIsSlowForAMomentStays(t *testing.T) {
	w := newOrderedCluster(t, 3)
	leader, _ := leaders(w.ranked(0, 0, 0))
	before := candidacies(w.hosts)
	for range 10 {
		leader.wire.far = limpDelay
		w.pass(1500 * time.Millisecond)
		leader.wire.far = 0
		w.pass(2 * time.Second)
	}
	w.expectNoElection(leader, before)
}

func TestASlownessThatFollowsTheLeaderRarelyMovesIt(t *testing.T) {
	for _, role := range []protocol.Role{protocol.RoleServer, protocol.RoleProposer} {
		w := newOrderedCluster(t, 3)
		var rivals []*manualHost
		if role == protocol.RoleServer {
			rivals = w.ranked(0, 0, 0)
		} else {
			for id := range protocol.NodeID(3) {
				w.host(protocol.RoleAcceptor, id+1).start()
				rivals = append(rivals, w.host(role, id+1).start())
			}
		}
		terms := map[protocol.Ballot]bool{}
		for range 120 {
			w.pass(time.Second)
			for _, h := range rivals {
				if h.wire.far = 0; h.process.Leads() {
					h.wire.far = limpDelay
					terms[h.process.loop.machine.Ballot()] = true
				}
			}
		}
		if moves := len(terms) - 1; moves < 2 || moves > 4 { // the pauses last 15, 30 and 60 s
			t.Errorf("%s: the leadership has moved %d times in two minutes", role, moves)
		}
	}
}
