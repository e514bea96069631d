package machine

import (
	"testing"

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
		m.configure(1)
		m.Policy.observe()
		if got := m.Policy.member.Fit(1); got != want {
			t.Errorf("member %d claims the leadership: %t, want %t", id, got, want)
		}
		if len(m.Policy.leaders) > 1 {
			t.Error("the only full voter has a successor")
		}
	}
}

// A request without a ballot is malformed, and every receiver would count it as such.
func TestWithoutALeaderNoTransferIsRequested(t *testing.T) {
	m := newTestMachine(t)
	q, err := protocol.QuorumOf(3)
	must(t, err)
	m.Proposer = proposer.New(proposer.Config{Self: acceptorPeer(1), Quorum: q, Pins: m.Pins}, proposer.Restored{}, m.List)
	m.Policy.TransferLeadership(0, 0)
	if len(m.out.Now) > 0 {
		t.Errorf("sent %+v", m.out.Now[0].Msg)
	}
}
