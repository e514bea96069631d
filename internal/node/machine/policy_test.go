package machine

import (
	"testing"
	"time"

	"paxos/acceptor"
	"paxos/internal/core/control"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/node/cores"
	"paxos/internal/node/links"
	"paxos/learner"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
)

// reportedAt is when the reports of hearReport arrive.
const reportedAt = protocol.Time(time.Minute)

func server(id protocol.NodeID) protocol.Sender {
	return protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: id}, Store: protocol.StoreID(id)}
}

// newServer returns the machine of a list server.
func newServer(t *testing.T, id protocol.NodeID, members list.Members) *Machine {
	c := &cores.Set{Self: server(id), List: list.New(list.Options{Members: members}), Pins: new(protocol.StoreBindings)}
	var err error
	c.Acceptor, err = acceptor.New(acceptor.Config{Self: c.Self, Pins: c.Pins}, acceptor.Restored{})
	ensure.NoError(t, err)
	c.ReadVoters()
	c.Proposer = proposer.New(proposer.Config{Self: c.Self, Quorum: c.Voters.All(), Pins: c.Pins}, proposer.Restored{}, c.List)
	c.Learner = learner.New(learner.Config{Self: c.Self, Quorum: c.Voters.All(), Pins: c.Pins}, 0, nil)
	table := &links.Table{Config: links.Config{Life: 1, Sent: func(protocol.NodeID) uint64 { return 0 }}}
	m := New(Parts{Set: *c, LinkTable: table})
	m.Links.Configure(reportedAt)
	return m
}

func firstOf(t *testing.T, voters ...protocol.Member) *Machine {
	return newServer(t, 1, list.FirstMembers(voters))
}

func hearReport(m *Machine, from protocol.NodeID, roundTrip time.Duration, fit bool) {
	report := &protocol.LinkReport{Life: 2, At: reportedAt, EchoLife: 1, Echo: reportedAt.Add(-roundTrip), Fit: fit}
	m.Links.HearReport(reportedAt, server(from), report, protocol.Ballot{}, &m.out)
	m.Links.Arrived(reportedAt, from, 1)
}

func TestOnlyAFullMemberWithAVoteClaimsTheLeadershipAndSucceeds(t *testing.T) {
	members := list.FirstMembers([]protocol.Member{{ID: 1}, {ID: 2, Kind: protocol.KindWitness}})
	members.Learners, members.Next = []protocol.Member{{ID: 3, Kind: protocol.KindLearner}}, 4
	for id, want := range map[protocol.NodeID]bool{1: true, 2: false, 3: false} {
		m := newServer(t, id, members)
		m.policy.caughtUpAt = 1
		m.observeHealth()
		if got := m.policy.member.Fit(1); got != want {
			t.Errorf("member %d claims the leadership: %t, want %t", id, got, want)
		}
		if m.successors(1).Any {
			t.Error("the only full voter has a successor")
		}
	}
}

// A request without a ballot is malformed, and every receiver would count it as such.
func TestWithoutALeaderNoTransferIsRequested(t *testing.T) {
	m := firstOf(t, protocol.Member{ID: 1}, protocol.Member{ID: 2}, protocol.Member{ID: 3})
	m.TransferLeadership(0, 0)
	if sent := m.out.Now; len(sent) > 0 {
		t.Errorf("sent %+v", sent[0].Msg)
	}
}

func TestTheNearestServerWithRoomSucceeds(t *testing.T) {
	m := firstOf(t, []protocol.Member{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}, {ID: 5}}...)
	m.SetSpace(0, true)
	for id, millis := range map[protocol.NodeID]int{2: 300, 3: 10, 4: 200, 5: 1} {
		hearReport(m, id, time.Duration(millis)*time.Millisecond, id != 5)
	}
	if got := m.successors(reportedAt).WithRoom; got != 3 {
		t.Errorf("server %d succeeds", got)
	}
}

func TestAWitnessCompletesAFitMajority(t *testing.T) {
	for _, third := range []protocol.Member{{ID: 3}, {ID: 3, Kind: protocol.KindWitness}} {
		m := firstOf(t, protocol.Member{ID: 1}, protocol.Member{ID: 2}, third)
		hearReport(m, 2, time.Millisecond, true)
		hearReport(m, 3, time.Millisecond, false)
		if got := m.majorityIsFit(reportedAt); got != (third.Kind == protocol.KindWitness) {
			t.Errorf("with %+v: %t", third, got)
		}
	}
}

func TestTheSuccessorOfASickLeaderIsNoOperatorsChoice(t *testing.T) {
	m := firstOf(t, protocol.Member{ID: 1}, protocol.Member{ID: 2}, protocol.Member{ID: 3})
	own := protocol.Ballot{Round: 2, Proposer: 1}
	m.policy.member.HandOver = true
	m.policy.member.Named(own)
	for _, from := range []protocol.NodeID{3, 2} {
		m.hearSick(1, server(from).Peer, control.SickLeader{Ballot: protocol.Ballot{Round: 1, Proposer: 2}})
		if got := m.policy.member.Yields(own, time.Second); got != (from == 2) {
			t.Errorf("after the report of server %d, it yields: %t", from, got)
		}
	}
}

func TestOnlyAMemberThatIsStillCaughtUpRequestsItsVote(t *testing.T) {
	members := list.FirstMembers([]protocol.Member{{ID: 2}})
	members.Learners = []protocol.Member{{ID: 1}}
	for ago, want := range map[time.Duration]bool{0: true, time.Minute: false} {
		m := newServer(t, 1, members)
		m.policy.caughtUpAt = 1
		m.SetRoom(true)
		m.settlePolicy(m.policy.caughtUpAt.Add(ago))
		if got := len(m.out.Now) > 0; got != want {
			t.Errorf("caught up %v ago, it requests its vote: %t", ago, got)
		}
	}
}
