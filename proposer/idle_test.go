package proposer

import (
	"testing"

	"paxos/protocol"
)

func TestAClusterIsSettledWhenAllHaveAnsweredInThisLeadership(t *testing.T) {
	p := leader3(t, Config{}, newListModel())
	answer := func(settled bool, acceptors ...int) {
		t.Helper()
		for _, a := range acceptors {
			p.Step(0, storeOf(a), &protocol.HeartbeatAck{Ballot: p.Ballot(), Round: p.lead.reads.round}, new(protocol.Output))
		}
		if _, got := p.IdleWithout(func(protocol.NodeID) bool { return false }); got != settled {
			t.Errorf("after the answers of %v: settled %v, want %v", acceptors, got, settled)
		}
	}
	p.lead.reads.renew() // as each heartbeat does
	answer(false, 1, 2)
	answer(true, 3)

	p.lead.begin(0, p.ballot, p.lead.quorum, newVotes())
	p.tryLead(0, new(protocol.Output))
	p.lead.reads.renew() // has the same number as before
	answer(false, 1, 2)
	answer(true, 3)
}

func TestALearnerHasAnsweredIfItHasEverythingAndHeardTheLastHeartbeat(t *testing.T) {
	p := leader3(t, Config{}, newListModel())
	p.lead.reads.renew() // as each heartbeat does
	good := protocol.HeartbeatAck{Ballot: p.Ballot(), Round: p.lead.reads.round, Applied: p.decided()}
	if !p.Answered(good) {
		t.Errorf("%+v does not count", good)
	}
	p.applied++
	if p.Answered(good) {
		t.Error("the answer of a learner that lacks an instance counts")
	}
	good.Applied = p.decided()
	p.lead.reads.renew()
	if p.Answered(good) {
		t.Error("the answer to an earlier heartbeat counts")
	}
	good.Round = p.lead.reads.round
	good.Ballot.Round++
	if p.Answered(good) {
		t.Error("the answer to another leader counts")
	}
}
