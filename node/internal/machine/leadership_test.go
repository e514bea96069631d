package machine

import (
	"testing"
	"time"

	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
)

func TestOnlyAFullMemberWithAVoteClaimsTheLeadershipAndSucceeds(t *testing.T) {
	members := list.FirstMembers([]protocol.Member{{ID: 1}, {ID: 2, Kind: protocol.KindWitness}})
	members.Learners, members.Next = []protocol.Member{{ID: 3, Kind: protocol.KindLearner}}, 4
	m := newTestMachine(t)
	m.List, m.caughtUpAt = list.New(list.Options{Members: members}), 1
	for id, want := range map[protocol.NodeID]bool{1: true, 2: false, 3: false} {
		m.self.ID = id
		l := NewLeadership(m, LeadershipConfig{})
		if got := m.fit(1); got != want {
			t.Errorf("member %d claims the leadership: %t, want %t", id, got, want)
		}
		if l.hasSuccessor() {
			t.Error("the only full voter has a successor")
		}
	}
}

// A claim costs an election, which a preferred server with a slow disk may lose.
func TestAfterALostElectionTheNextClaimComesLater(t *testing.T) {
	l := NewLeadership(&Machine{self: acceptorPeer(3)}, LeadershipConfig{Priority: 1})
	now, last := protocol.Time(0), time.Duration(0)
	for round := uint64(1); round <= 4; round++ {
		began, leader := now, protocol.Ballot{Round: round, Proposer: 1, Incarnation: 1}
		for ; len(l.m.out.Now) == 0; now = now.Add(leadershipEvery) {
			l.pursueClaim(now, leader, true)
		}
		took := now.Sub(began)
		if took < last*3/2 {
			t.Errorf("claim %d came after %v, the one before after %v", round, took, last)
		}
		last, l.m.out.Now = took, nil
		l.pursueClaim(now, protocol.Ballot{}, true) // the leader hands over
		now = now.Add(time.Second)                  // server 1 wins again
	}
}

// A request without a ballot is malformed, and every receiver would count it as such.
func TestWithoutALeaderNoTransferIsRequested(t *testing.T) {
	m := newTestMachine(t)
	q, err := protocol.QuorumOf(3)
	must(t, err)
	m.Proposer = proposer.New(proposer.Config{Self: acceptorPeer(1), Quorum: q, Pins: m.Pins}, proposer.Restored{}, m.List)
	m.TransferLeadership(0, 0)
	if len(m.out.Now) > 0 {
		t.Errorf("sent %+v", m.out.Now[0].Msg)
	}
}
