package machine

import (
	"testing"
	"time"

	"paxos/internal/control"
	"paxos/list"
	"paxos/node/internal/links"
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

func TestTheNearestServerWithRoomSucceeds(t *testing.T) {
	m := newTestMachine(t)
	m.List = list.New(list.Options{Members: list.FirstMembers([]protocol.Member{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}, {ID: 5}})})
	m.configure(1)
	m.SetSpace(0, true)
	m.Links = &links.Table{Config: links.Config{Life: 1, Sent: func(protocol.NodeID) uint64 { return 0 }, Reports: func(protocol.NodeID) bool { return true }}}
	now := protocol.Time(time.Minute)
	m.Links.SetPeers(now, []protocol.NodeID{2, 3, 4, 5})
	for id, millis := range map[protocol.NodeID]time.Duration{2: 300, 3: 10, 4: 200, 5: 1} {
		m.Links.Step(now, id, protocol.LinkReport{Life: 2, At: now, EchoLife: 1, Echo: now.Add(-millis * time.Millisecond), Fit: id != 5})
		m.Links.Count(now, id, 1)
	}
	if got := m.Policy.successors(now).WithRoom; got != 3 {
		t.Errorf("server %d succeeds", got)
	}
}

func TestTheSuccessorOfASickLeaderIsNoOperatorsChoice(t *testing.T) {
	m := newTestMachine(t)
	member, own := &m.Policy.member, protocol.Ballot{Round: 2, Proposer: 1}
	member.HandOver = true
	member.Named(own)
	for _, from := range []protocol.NodeID{3, 2} {
		m.Step(1, acceptorPeer(from), control.SickLeader{Ballot: protocol.Ballot{Round: 1, Proposer: 2}}.Encode())
		if got := member.Yields(own, time.Second); got != (from == 2) {
			t.Errorf("after the report of server %d, it yields: %t", from, got)
		}
	}
}
