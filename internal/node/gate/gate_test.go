package gate

import (
	"slices"
	"testing"

	"paxos/internal/node/cores"
	"paxos/internal/node/founding"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
)

func acceptor(id protocol.NodeID, store protocol.StoreID) protocol.Sender {
	return protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: id}, Store: store}
}

var (
	bound   = acceptor(1, 11)
	wiped   = acceptor(1, 99)
	unbound = acceptor(2, 22)
	removed = acceptor(3, 33)

	leader      = protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}}
	namesake    = protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: removed.ID}}
	ballot      = protocol.Ballot{Round: 1, Proposer: 1}
	heartbeat   = &protocol.Heartbeat{Ballot: ballot, Pins: []protocol.StoreBinding{{Acceptor: 1, Store: bound.Store}}}
	foreignBeat = &protocol.Heartbeat{Ballot: ballot, Pins: []protocol.StoreBinding{{Acceptor: 1, Store: wiped.Store}}}
)

// learnerGate returns the gate of a learner whose list has acceptors 1 and 2, and once had 3.
func learnerGate() *Gate {
	members := list.FirstMembers([]protocol.Member{{ID: 1}, {ID: 2}})
	members.Next = 4
	self := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleLearner, ID: 1}}
	c := &cores.Set{Self: self, List: list.New(list.Options{Members: members}), Pins: protocol.NewStoreBindings(heartbeat.Pins)}
	return New(Config{Cores: c, Founding: founding.New(c, founding.Stored{})})
}

func admit(g *Gate, from protocol.Sender, msg protocol.Message) protocol.Message {
	return g.Admit(0, from, msg, new(protocol.Output))
}

func TestOnlyMessagesOfThisClusterPass(t *testing.T) {
	for name, c := range map[string]struct {
		after  *protocol.Heartbeat
		from   protocol.Sender
		msg    protocol.Message
		passes bool
	}{
		"decisions of a bound store":                {heartbeat, bound, &protocol.Decided{}, true},
		"decisions of an unbound store":             {heartbeat, unbound, &protocol.Decided{}, true},
		"decisions of a wiped store":                {heartbeat, wiped, &protocol.Decided{}, false},
		"decisions of a removed voter":              {heartbeat, removed, &protocol.Decided{}, false},
		"a heartbeat of a removed voter":            {heartbeat, removed, heartbeat, false},
		"an Accept of a removed voter":              {heartbeat, removed, &protocol.Accept{}, false},
		"a proposer with a removed voter's id":      {heartbeat, namesake, heartbeat, true},
		"a heartbeat with other bindings":           {heartbeat, leader, foreignBeat, false},
		"two clusters: the other leader's Accept":   {foreignBeat, leader, &protocol.Accept{}, false},
		"two clusters: a bound store's decisions":   {foreignBeat, bound, &protocol.Decided{}, true},
		"two clusters: an unbound store's piece":    {foreignBeat, unbound, &protocol.Piece{}, false},
		"two clusters: an unbound store's question": {foreignBeat, unbound, &protocol.Ask{}, false},
	} {
		g := learnerGate()
		admit(g, leader, c.after)
		before := g.Dropped()
		passed := admit(g, c.from, c.msg) != nil
		if counted := g.Dropped() > before; passed != c.passes || counted == passed {
			t.Errorf("%s: passed %t, counted as dropped %t", name, passed, counted)
		}
	}
}

func TestAMarkCountsOnlyAfterItsLeadersHeartbeat(t *testing.T) {
	g := learnerGate()
	accept := &protocol.Accept{Ballot: ballot, Instance: 2, Mark: protocol.CommitMark{Ballot: ballot, Span: protocol.Span{First: 1, Last: 1}}}
	if got := admit(g, leader, accept).(*protocol.Accept); !got.Mark.IsZero() || got.Instance != 2 {
		t.Errorf("before the heartbeat: %+v", got)
	}
	admit(g, leader, heartbeat)
	if got := admit(g, leader, accept); got != accept {
		t.Errorf("after the heartbeat: %+v", got)
	}
}

func TestContradictionsAreReportedOnlyWithoutALeader(t *testing.T) {
	const later = protocol.Time(leaderlessAfter)
	g := learnerGate()
	admit(g, leader, foreignBeat)
	if early, late := g.Contradictions(later-1), g.Contradictions(later); len(early) > 0 || !slices.Equal(late, []protocol.NodeID{1}) {
		t.Errorf("at first %v, later %v", early, late)
	}
	admit(g, leader, heartbeat)
	if got := g.Contradictions(later); len(got) > 0 || g.HearsOtherCluster() {
		t.Errorf("with a leader: %v, hears another cluster %t", got, g.HearsOtherCluster())
	}
}

// Only a leader can stop a wiped store.
func TestTheProposerHearsOfAMismatchedStore(t *testing.T) {
	g := learnerGate()
	c := g.cfg.Cores
	quorum, err := protocol.QuorumOf(2)
	if err != nil {
		t.Fatal(err)
	}
	c.Proposer = proposer.New(proposer.Config{Self: leader, Quorum: quorum, Pins: c.Pins}, proposer.Restored{}, c.List)
	passed := admit(g, wiped, &protocol.HeartbeatAck{Ballot: ballot}) != nil
	if got := c.Proposer.Stats().Mismatches; passed || got != 1 {
		t.Errorf("passed %t, the proposer has counted %d", passed, got)
	}
}
