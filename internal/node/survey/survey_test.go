package survey

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"paxos/internal/base/crc"
	"paxos/internal/core/fetch"
	"paxos/list"
	"paxos/protocol"
)

var (
	self   = protocol.Peer{Role: protocol.RoleClient, ID: 9}
	leader = protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 2}}
	first  = list.FirstMembers([]protocol.Member{{ID: 1}, {ID: 2}, {ID: 3}})
)

const readID = 5

// model is a cluster that answers a survey in simulated time. All its instances are no-ops.
type model struct {
	leads      bool
	applied    map[protocol.NodeID]protocol.Instance // of the acceptors that run
	checkpoint protocol.Instance                     // its voters are 1, 2 and 3 unless voters is set
	voters     []protocol.Member
	dropped    protocol.Instance               // the logs begin after it
	intercept  func(protocol.Send) (lose bool) // may be nil
}

// run returns a survey when it is complete, or after ten simulated seconds.
func (m *model) run(t *testing.T) *Survey {
	t.Helper()
	quorum, err := protocol.QuorumOf(3)
	if err != nil {
		t.Fatal(err)
	}
	s := New(Config{Self: self, Quorum: quorum, First: first, ReadID: readID})
	var out protocol.Output
	for now := protocol.Time(0); now.Sub(0) < 10*time.Second && !s.Complete(); now = now.Add(time.Millisecond) {
		requests := out.Now
		out.Now = nil
		for _, r := range requests {
			if m.intercept == nil || !m.intercept(r) {
				m.answer(t, r, func(from protocol.Sender, msg protocol.Message) { s.Step(now, from, msg, &out) })
			}
		}
		s.Tick(now, &out)
	}
	if err := s.Err(); err != nil {
		t.Fatal(err)
	}
	return s
}

func (m *model) answer(t *testing.T, r protocol.Send, reply func(protocol.Sender, protocol.Message)) {
	from := protocol.Sender{Peer: r.Only}
	applied, runs := m.applied[from.ID]
	switch msg := r.Msg.(type) {
	case *protocol.Read:
		if m.leads {
			reply(leader, &protocol.ReadAt{Target: self, ID: msg.ID, Instance: m.applied[1]})
		}
	case *protocol.PreVote:
		for id := range m.applied {
			reply(protocol.Sender{Peer: peer(id)}, &protocol.PreVoteResponse{Round: msg.Round})
		}
	case *protocol.Ask:
		switch i := msg.Span.First; {
		case i > applied:
		case i <= m.dropped:
			reply(from, &protocol.Trimmed{Trim: m.dropped, Applied: applied})
		default:
			reply(from, &protocol.Decided{Applied: applied, Decisions: []protocol.Decision{{Instance: i}}})
		}
	case *protocol.Fetch:
		switch {
		case !runs:
		case msg.Kind != protocol.BlobHead || m.checkpoint == 0:
			reply(from, &protocol.Piece{Kind: msg.Kind, Number: msg.Number})
		default:
			head := m.head()
			for _, p := range fetch.Pieces(msg.Kind, uint64(m.checkpoint), head, crc.Of(head), msg, 1000, 1000) {
				reply(from, p)
			}
		}
	case *protocol.Ping: // changes nothing
	default:
		t.Fatalf("a survey must not send %s", msg.Type())
	}
}

func (m *model) head() []byte {
	members := first
	if m.voters != nil {
		members = list.FirstMembers(m.voters)
	}
	state := list.New(list.Options{Members: members})
	for i := range m.checkpoint {
		state.Apply(i+1, nil, new(protocol.Effects))
	}
	return state.AppendHead(nil)
}

func check(t *testing.T, s *Survey, want string) {
	t.Helper()
	got := "leader " + s.Leader().String()
	for _, a := range s.Answers() {
		got += fmt.Sprintf(", %s at %s", a.ID, a.Applied)
	}
	if members, known := s.Members(); known {
		got += fmt.Sprint(", voters ", protocol.IDs(members.Voters))
	}
	if s.Complete() {
		got += ", complete"
	}
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

type progress = map[protocol.NodeID]protocol.Instance

func TestASurveyReportsWhatRunsDespiteLoss(t *testing.T) {
	for want, m := range map[string]model{
		"leader 0": {},
		"leader 2, 1 at 0, 2 at 0, 3 at 0, voters [1 2 3], complete": {leads: true, applied: progress{1: 0, 2: 0, 3: 0}},
		"leader 2, 1 at 7, 2 at 9, 3 at 1, voters [1 2 3], complete": {leads: true, applied: progress{1: 7, 2: 9, 3: 1}},
		"leader 2, 1 at 7, 2 at 7, voters [1 2 3]":                   {leads: true, applied: progress{1: 7, 2: 7}},
		"leader 0, 1 at 7, 2 at 7, 3 at 7, voters [1 2 3]":           {applied: progress{1: 7, 2: 7, 3: 7}},
		"leader 0, 3 at 0, voters [1 2 3]":                           {applied: progress{3: 0}},
		"leader 0, 70 at 9, voters [70 80]":                          {applied: progress{70: 9}, checkpoint: 5, dropped: 5, voters: []protocol.Member{{ID: 70}, {ID: 80}}},
	} {
		check(t, m.run(t), want)
		for seed := range uint64(5) {
			random := rand.New(rand.NewPCG(seed, 0))
			m.intercept = func(protocol.Send) bool { return random.IntN(3) == 0 }
			check(t, m.run(t), want)
		}
	}
}

func TestASurveyDoesNotReplayWhatACheckpointCovers(t *testing.T) {
	var asked []protocol.Instance
	m := model{applied: progress{1: 102}, checkpoint: 100}
	m.intercept = func(s protocol.Send) bool {
		if ask, ok := s.Msg.(*protocol.Ask); ok && ask.Target.ID == 1 {
			asked = append(asked, ask.Span.First)
		}
		return false
	}
	m.run(t)
	if want := []protocol.Instance{2, 101, 102}; !slices.Equal(asked, want) {
		t.Errorf("asked for the instances %v, want %v", asked, want)
	}
}

func TestASurveyFollowsACheckpointThatOvertakesIt(t *testing.T) {
	m := model{applied: progress{1: 9}, checkpoint: 4}
	m.intercept = func(s protocol.Send) bool {
		if ask, ok := s.Msg.(*protocol.Ask); ok && ask.Span.First == 5 {
			m.checkpoint = 20
			m.dropped = 20
			m.applied[1] = 20
		}
		return false
	}
	check(t, m.run(t), "leader 0, 1 at 9, voters [1 2 3]")
}

func TestTheMembersAreUnknownIfTheListCannotBeRead(t *testing.T) {
	m := model{applied: progress{1: 9}, dropped: 5}
	check(t, m.run(t), "leader 0, 1 at 9")
}

func TestTheAnswerToAnotherReadConfirmsNoLeader(t *testing.T) {
	s := new(model).run(t)
	s.Step(0, leader, &protocol.ReadAt{Target: self, ID: readID - 1}, new(protocol.Output))
	s.Step(0, leader, &protocol.ReadAt{Target: peer(1), ID: readID}, new(protocol.Output))
	check(t, s, "leader 0")
}
