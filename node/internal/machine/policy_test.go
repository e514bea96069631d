package machine

import (
	"testing"
	"time"

	"paxos/internal/core/control"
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
		m.Self.ID = id
		m.configure(1)
		m.Policy.observe()
		if got := m.Policy.member.Fit(1); got != want {
			t.Errorf("member %d claims the leadership: %t, want %t", id, got, want)
		}
	}
	m.Links = links.NewMonitor(new(links.Table), links.Server{})
	if m.Policy.successors(1).Any {
		t.Error("the only full voter has a successor")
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

// reportedAt is when the reports of hearReport arrive.
const reportedAt = protocol.Time(time.Minute)

func linkedMachine(t *testing.T, voters []protocol.Member) *Machine {
	m := newTestMachine(t)
	m.List = list.New(list.Options{Members: list.FirstMembers(voters)})
	m.configure(1)
	table := &links.Table{Config: links.Config{Life: 1, Sent: func(protocol.NodeID) uint64 { return 0 }, Reports: func(protocol.NodeID) bool { return true }}}
	server := m.Set
	server.Proposer = proposer.New(proposer.Config{Self: m.Self, Quorum: m.Voters.All(), Pins: m.Pins}, proposer.Restored{}, m.List)
	m.Links = links.NewMonitor(table, links.Server{Set: &server, ID: m.Self.ID})
	m.Links.Configure(reportedAt, m.Voters, nil)
	return m
}

func hearReport(m *Machine, from protocol.NodeID, roundTrip time.Duration, fit bool) {
	report := &protocol.LinkReport{Life: 2, At: reportedAt, EchoLife: 1, Echo: reportedAt.Add(-roundTrip), Fit: fit}
	m.Links.HearReport(reportedAt, acceptorPeer(from), report, protocol.Ballot{}, &m.out)
	m.Links.Arrived(reportedAt, from, 1, &m.out)
}

func TestTheNearestServerWithRoomSucceeds(t *testing.T) {
	m := linkedMachine(t, []protocol.Member{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}, {ID: 5}})
	m.Space.Set(0, true)
	for id, millis := range map[protocol.NodeID]int{2: 300, 3: 10, 4: 200, 5: 1} {
		hearReport(m, id, time.Duration(millis)*time.Millisecond, id != 5)
	}
	if got := m.Policy.successors(reportedAt).WithRoom; got != 3 {
		t.Errorf("server %d succeeds", got)
	}
}

func TestAWitnessCompletesAFitMajority(t *testing.T) {
	for _, third := range []protocol.Member{{ID: 3}, {ID: 3, Kind: protocol.KindWitness}} {
		m := linkedMachine(t, []protocol.Member{{ID: 1}, {ID: 2}, third})
		hearReport(m, 2, time.Millisecond, true)
		hearReport(m, 3, time.Millisecond, false)
		if got := m.Policy.majorityIsFit(reportedAt); got != (third.Kind == protocol.KindWitness) {
			t.Errorf("with %+v: %t", third, got)
		}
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

func TestOnlyAMemberThatIsStillCaughtUpRequestsItsVote(t *testing.T) {
	members := list.FirstMembers([]protocol.Member{{ID: 2}})
	members.Learners = []protocol.Member{{ID: 1}}
	for ago, want := range map[time.Duration]bool{0: true, time.Minute: false} {
		m := newTestMachine(t)
		m.List = list.New(list.Options{Members: members})
		m.caughtUpAt = 1
		m.leaderHeard = true
		m.Policy.SetRoom(true)
		m.Policy.endTurn(m.caughtUpAt.Add(ago))
		if got := len(m.out.Now) > 0; got != want {
			t.Errorf("caught up %v ago, it requests its vote: %t", ago, got)
		}
	}
}
