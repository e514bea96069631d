package founding

import (
	"errors"
	"testing"

	"paxos/acceptor"
	"paxos/internal/node/cores"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
)

func TestOnlyADecidedIDLeavesWithoutWaitingForTheDisk(t *testing.T) {
	const self, peer = 1, 2
	a := Agreement{cores: &cores.Set{Self: server(self)}}
	ballot := protocol.Ballot{Round: 7, Proposer: peer, Incarnation: 1}
	for name, c := range map[string]struct {
		to    protocol.NodeID
		vote  protocol.FoundingVote
		waits bool
	}{
		"a promise":              {to: peer, waits: true},
		"a vote":                 {to: peer, vote: protocol.FoundingVote{ID: 1, Ballot: ballot}, waits: true},
		"a decided id":           {to: peer, vote: protocol.FoundingVote{ID: 1}},
		"a decided id to itself": {to: self, vote: protocol.FoundingVote{ID: 1}, waits: true},
	} {
		var out protocol.Output
		a.send(c.to, &protocol.Founding{Vote: c.vote, Leader: ballot, Promised: true}, &out)
		if held, sent := out.LastHeld() != nil, len(out.Now) > 0; held != c.waits || sent == c.waits {
			t.Errorf("%s: held %t, sent %t", name, held, sent)
		}
	}
}

func server(id protocol.NodeID) protocol.Sender {
	return protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: id}, Store: protocol.StoreID(id)}
}

// following returns the Agreement of server 1, the only voter, after a heartbeat. Its proposer does not lead.
func following(t *testing.T, leader protocol.Ballot) *Agreement {
	self := server(1)
	c := &cores.Set{
		Self: self,
		List: list.New(list.Options{Members: list.FirstMembers([]protocol.Member{{ID: 1}})}),
		Pins: new(protocol.StoreBindings),
	}
	quorum, err := protocol.QuorumOf(1)
	if err != nil {
		t.Fatal(err)
	}
	c.Proposer = proposer.New(proposer.Config{Self: self, Quorum: quorum, Pins: c.Pins}, proposer.Restored{}, c.List)
	if c.Acceptor, err = acceptor.New(acceptor.Config{Self: self, Pins: c.Pins}, acceptor.Restored{}); err != nil {
		t.Fatal(err)
	}
	a := New(c, Stored{})
	a.Follow(&protocol.Heartbeat{Ballot: leader, Pins: c.Pins.List()})
	return a
}

func TestAnElectedServerCountsNoReportBeforeItLeads(t *testing.T) {
	own := protocol.Ballot{Round: 1, Proposer: 1, Incarnation: 9}
	a := following(t, own)
	a.Step(server(1), &protocol.Founding{Leader: own, Promised: true}, new(protocol.Output))
	if vote := a.TakeUnsaved(0); vote != nil {
		t.Errorf("it votes %+v", vote)
	}
}

func TestAnIDIsTakenOnlyFromAServerAndSavedUntilThatSucceeds(t *testing.T) {
	leader := protocol.Ballot{Round: 1, Proposer: 2, Incarnation: 9}
	a := following(t, leader)
	report := &protocol.Founding{Leader: leader, Vote: protocol.FoundingVote{ID: 5}}
	a.Step(protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleLearner, ID: 2}}, report, new(protocol.Output))
	if a.ID() != 0 {
		t.Fatalf("it has taken the id %s from a learner", a.ID())
	}
	a.Step(server(2), report, new(protocol.Output))
	if first, second := a.TakeUnsaved(0), a.TakeUnsaved(0); first == nil || *first != report.Vote || second != nil {
		t.Fatalf("it saves %v, and meanwhile %v", first, second)
	}
	a.Saved(0, report.Vote, errors.New("disk full"))
	if early, later := a.TakeUnsaved(0), a.TakeUnsaved(protocol.Time(saveRetry)); early != nil || later == nil {
		t.Errorf("after an error, it saves %v at once, and %v later", early, later)
	}
}
