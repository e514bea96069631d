package sim

import (
	"testing"

	"paxos/protocol"
	"paxos/storage"
)

// violations are violations that the checker must find, by name.
type violations map[string]struct {
	check, says string
	do          func(c *checkerTest) (violation func())
}

func (v violations) areNamed(t *testing.T) {
	for name, test := range v {
		t.Run(name, func(t *testing.T) {
			c := newCheckerTest(t, ShapeRoles)
			c.newSubmitter("client", nonceA)
			c.newSubmitter("other client", protocol.Nonce{2})
			c.wantFailure(test.check, test.says, test.do(c))
		})
	}
}

func TestAgreementIsJudged(t *testing.T) {
	other := protocol.Value(nil).AppendOpen(protocol.Nonce{2})
	violations{
		"two values are chosen for an instance": {checkAgreement, "rule 5", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.propose(c.leader, ballot1, 1, openA)
			c.lead(c.rival, ballot2)
			c.propose(c.rival, ballot2, 1, other)
			c.durable(c.acceptors[2], []protocol.Record{&protocol.Voted{Vote: protocol.Vote{Ballot: ballot1, Instance: 1, Value: openA}}})
			c.tell(c.acceptors[2], accepted(ballot1, 1))
			// acceptor 1 reports a vote that it cast before it promised ballot 2
			c.checker.stateOf(c.acceptors[0]).reported = ballot1
			c.log.at(1).proposals[0].durable |= voter(1)
			return func() { c.tell(c.acceptors[0], accepted(ballot1, 1)) }
		}},
		"another value is proposed after one was chosen": {checkAgreement, "rule 5", func(c *checkerTest) func() {
			c.decide(1, openA)
			c.stand(c.rival, ballot2)
			vote := protocol.Vote{Ballot: ballot1, Instance: 1, Value: openA}
			c.promise(1, ballot2, vote)
			c.promise(2, ballot2, vote)
			return func() { c.propose(c.rival, ballot2, 1, noOp) }
		}},
		"a value without votes is applied": {checkAgreement, "no majority", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.propose(c.leader, ballot1, 1, openA)
			return func() { c.applied(c.learner, 1, openA) }
		}},
		"repeated votes of one acceptor are not a majority": {checkAgreement, "no majority", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.propose(c.leader, ballot1, 1, openA)
			c.vote(1, ballot1, 1, openA)
			c.tell(c.acceptors[0], accepted(ballot1, 1))
			return func() { c.applied(c.learner, 1, openA) }
		}},
		"votes in different ballots are not a majority": {checkAgreement, "no majority", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.propose(c.leader, ballot1, 1, openA)
			c.vote(1, ballot1, 1, openA)
			c.stand(c.rival, ballot2)
			c.promise(2, ballot2)
			c.promise(3, ballot2)
			c.propose(c.rival, ballot2, 1, openA)
			c.vote(2, ballot2, 1, openA)
			return func() { c.applied(c.learner, 1, openA) }
		}},
		"the vote of a wiped acceptor does not count": {checkAgreement, "no majority", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.propose(c.leader, ballot1, 1, openA)
			c.vote(1, ballot1, 1, openA)
			c.acceptors[1].store++
			c.again(c.acceptors[1], storage.Restored{})
			c.vote(2, ballot1, 1, openA)
			return func() { c.applied(c.learner, 1, openA) }
		}},
		"another value than the chosen one is applied": {checkAgreement, "another one", func(c *checkerTest) func() {
			c.decide(1, openA)
			return func() { c.applied(c.learner, 1, other) }
		}},
		"a no-op is applied where a value is chosen": {checkAgreement, "another one", func(c *checkerTest) func() {
			c.decide(1, openA)
			return func() { c.applied(c.learner, 1, noOp) }
		}},
		"an instance is skipped": {checkOrder, "instance 2 after instance 0", func(c *checkerTest) func() {
			c.decide(1, openA)
			c.decide(2, noOp)
			return func() { c.applied(c.learner, 2, noOp) }
		}},
		"an instance is applied twice in a life": {checkOrder, "instance 1 after instance 1", func(c *checkerTest) func() {
			c.apply(1, openA)
			return func() { c.applied(c.learner, 1, openA) }
		}},
		"a checkpoint is not newer than the list": {checkOrder, "checkpoint", func(c *checkerTest) func() {
			c.apply(1, openA)
			return func() { c.installed(c.learner, 1) }
		}},
		"a checkpoint has undecided instances": {checkOrder, "checkpoint", func(c *checkerTest) func() {
			c.apply(1, openA)
			return func() { c.installed(c.acceptors[2], 2) }
		}},
	}.areNamed(t)
}

func TestPromisesAndDurabilityAreJudged(t *testing.T) {
	vote1 := protocol.Vote{Ballot: ballot1, Instance: 1, Value: openA}
	violations{
		"a vote is sent before it is durable": {checkDurability, "rule 1", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.propose(c.leader, ballot1, 1, openA)
			return func() { c.tell(c.acceptors[0], accepted(ballot1, 1)) }
		}},
		"a promise is sent before it is durable": {checkDurability, "rule 1", func(c *checkerTest) func() {
			c.stand(c.leader, ballot1)
			return func() { c.tell(c.acceptors[0], &protocol.Promise{Ballot: ballot1, From: 1}) }
		}},
		"a vote is forgotten in a crash": {checkDurability, "does not remember its vote", func(c *checkerTest) func() {
			c.decide(1, openA)
			return func() { c.again(c.acceptors[0], storage.Restored{Promised: ballot1}) }
		}},
		"a promise has a vote that was never cast": {checkDurability, "did not store", func(c *checkerTest) func() {
			c.decide(1, openA)
			c.stand(c.rival, ballot2)
			return func() { c.promise(3, ballot2, vote1) }
		}},
		"a forgotten vote is sent again": {checkDurability, "not durable", func(c *checkerTest) func() {
			c.decide(1, openA)
			c.log.at(1).proposals[0].reported = 0 // it was durable, but never sent
			c.log.at(1).proposals[0].durable = 0
			return func() { c.tell(c.acceptors[0], accepted(ballot1, 1)) }
		}},
		"a vote is for a value that was not proposed": {checkValidity, "not proposed", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.propose(c.leader, ballot1, 1, openA)
			return func() { c.vote(1, ballot1, 1, noOp) }
		}},
		"a repair writes a new vote below the promise": {checkPromise, "records ballot", func(c *checkerTest) func() {
			c.decide(1, openA)
			c.stand(c.rival, ballot2)
			c.promise(1, ballot2, vote1)
			c.promise(3, ballot2)
			repair := func(h *host) {
				h.wasDamaged = true
				c.durable(h, []protocol.Record{&protocol.Voted{Vote: vote1}})
			}
			repair(c.acceptors[0]) // has cast that vote
			return func() { repair(c.acceptors[2]) }
		}},
		"a vote returns from a garbled log": {checkPromise, "records ballot", func(c *checkerTest) func() {
			c.decide(1, openA)
			regain := func(h *host, cause error) {
				h.wasDamaged, h.damage = true, new(damage)
				c.again(h, storage.Restored{Promised: ballot2, Recovering: true, Salvaged: cause})
				c.durable(h, []protocol.Record{&protocol.Voted{Vote: vote1}})
			}
			regain(c.acceptors[0], errBadValue)
			return func() { regain(c.acceptors[1], storage.ErrCorrupt) }
		}},
		"a promise is forgotten while another disk is in use": {checkPromise, "remembers its promise", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.acceptors[0].store++
			c.again(c.acceptors[0], storage.Restored{})
			c.acceptors[0].store--
			return func() { c.again(c.acceptors[0], storage.Restored{}) }
		}},
		"a promise is sent that only a checkpoint holds": {checkDurability, "is durable", func(c *checkerTest) func() {
			return c.tellRestored(&protocol.Promise{Ballot: ballot2, From: 1})
		}},
		"a founding relies on a promise that only a checkpoint holds": {checkDurability, "is durable", func(c *checkerTest) func() {
			return c.tellRestored(&protocol.Founding{Leader: ballot2, Promised: true})
		}},
		"progress is reported that only a checkpoint holds": {checkDurability, "is durable", func(c *checkerTest) func() {
			return c.tellRestored(&protocol.ProgressReport{Reached: protocol.Progress{Round: ballot2.Round}})
		}},
		"a binding is sent that only a checkpoint holds": {checkDurability, "reports its binding", func(c *checkerTest) func() {
			tell := c.tellRestored(&protocol.Promise{Ballot: ballot2, From: 1, Pins: []protocol.StoreBinding{{Acceptor: 2, Store: 2}}})
			c.durable(c.acceptors[0], []protocol.Record{&protocol.Promised{Ballot: ballot2}})
			return tell
		}},
		"a logged promise is lost with a transaction": {checkPromise, "remembers its promise", func(c *checkerTest) func() {
			c.stand(c.rival, ballot2)
			c.again(c.acceptors[0], storage.Restored{Promised: ballot2})
			c.loseTransaction(c.acceptors[0]) // only its checkpoint had the promise
			c.durable(c.acceptors[1], []protocol.Record{&protocol.Promised{Ballot: ballot2}})
			return func() { c.loseTransaction(c.acceptors[1]) }
		}},
		"a logged round is lost with a transaction": {checkBallot, "remembers its round", func(c *checkerTest) func() {
			c.again(c.acceptors[0], storage.Restored{Round: 2})
			c.loseTransaction(c.acceptors[0]) // only its checkpoint had the round
			c.durable(c.acceptors[1], []protocol.Record{&protocol.Round{Round: 2}})
			return func() { c.loseTransaction(c.acceptors[1]) }
		}},
		"a promise is forgotten in a crash": {checkPromise, "remembers its promise", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			return func() { c.again(c.acceptors[0], storage.Restored{}) }
		}},
		"a vote is cast below a promise": {checkPromise, "rule 2", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.propose(c.leader, ballot1, 1, openA)
			c.lead(c.rival, ballot2)
			return func() { c.vote(1, ballot1, 1, openA) }
		}},
		"a lower ballot is promised": {checkPromise, "rule 2", func(c *checkerTest) func() {
			c.stand(c.leader, ballot1)
			c.lead(c.rival, ballot2)
			return func() { c.tell(c.acceptors[0], &protocol.Promise{Ballot: ballot1, From: 1}) }
		}},
		"a heartbeat of a lower ballot is acknowledged": {checkPromise, "rule 12", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.lead(c.rival, ballot2)
			return func() { c.tell(c.acceptors[0], &protocol.HeartbeatAck{Ballot: ballot1}) }
		}},
		"a promise lacks a vote": {checkPromise, "without its vote", func(c *checkerTest) func() {
			c.decide(1, openA)
			c.stand(c.rival, ballot2)
			return func() { c.promise(1, ballot2) }
		}},
		"a promise has an older vote": {checkPromise, "without its vote", func(c *checkerTest) func() {
			c.decide(1, openA)
			c.stand(c.rival, ballot2)
			c.promise(1, ballot2, vote1)
			c.promise(2, ballot2, vote1)
			c.propose(c.rival, ballot2, 1, openA)
			c.vote(1, ballot2, 1, openA)
			c.stand(c.leader, ballot3)
			return func() { c.promise(1, ballot3, vote1) }
		}},
		"a vote is trimmed that is in no checkpoint": {checkTrim, "rule 7", func(c *checkerTest) func() {
			c.decide(1, openA)
			c.stand(c.rival, ballot2)
			c.durable(c.acceptors[0], []protocol.Record{&protocol.Promised{Ballot: ballot2}})
			return func() { c.tell(c.acceptors[0], &protocol.Promise{Ballot: ballot2, From: 1, Trim: 1}) }
		}},
		"a checkpoint is reported that does not exist": {checkTrim, "durably", func(c *checkerTest) func() {
			c.decide(1, openA)
			return func() { c.tell(c.acceptors[0], &protocol.HeartbeatAck{Ballot: ballot1, Trim: 1}) }
		}},
		"a checkpoint is ahead of what is applied": {checkTrim, "has applied 0", func(c *checkerTest) func() {
			c.decide(1, openA)
			return func() { c.checkpointed(c.acceptors[0], 1) }
		}},
		"a checkpoint is lost": {checkTrim, "remembers its checkpoint", func(c *checkerTest) func() {
			c.decide(1, openA)
			c.applied(c.acceptors[0], 1, openA)
			c.checkpointed(c.acceptors[0], 1)
			return func() {
				c.again(c.acceptors[0], storage.Restored{Promised: ballot1, Votes: []protocol.Vote{vote1}})
			}
		}},
		"an instance is reported as trimmed that was not applied": {checkTrim, "has forgotten", func(c *checkerTest) func() {
			c.decide(1, openA)
			return func() { c.tell(c.acceptors[0], &protocol.Trimmed{Trim: 1, Applied: 1}) }
		}},
	}.areNamed(t)
}

func TestBallotsQuorumsAndMarksAreJudged(t *testing.T) {
	marks := func(first, last protocol.Instance) protocol.CommitMark {
		return protocol.CommitMark{Ballot: ballot1, Span: protocol.Span{First: first, Last: last}}
	}
	violations{
		"a ballot is used before its round is durable": {checkBallot, "durable is only its round 0", func(c *checkerTest) func() {
			return func() { c.tell(c.leader, &protocol.Prepare{Ballot: ballot1, From: 1}) }
		}},
		"a ballot is used in two lives": {checkBallot, "in its life 2, that", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.again(c.leader, storage.Restored{Round: 1})
			return func() { c.propose(c.leader, ballot1, 1, openA) }
		}},
		"two lives have one incarnation": {checkBallot, "of an earlier one", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.again(c.leader, storage.Restored{Round: 1})
			return func() { c.stand(c.leader, ballot3) }
		}},
		"a round is forgotten in a crash": {checkBallot, "remembers its round 0", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			return func() { c.again(c.leader, storage.Restored{}) }
		}},
		"a round is used twice": {checkBallot, "after its round 1", func(c *checkerTest) func() {
			c.stand(c.leader, ballot1)
			return func() { c.stand(c.leader, ballot1) }
		}},
		"another proposer's ballot is used": {checkBallot, "of another", func(c *checkerTest) func() {
			return func() { c.stand(c.rival, ballot1) }
		}},
		"a ballot gives an instance two values": {checkBallot, "another value", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.propose(c.leader, ballot1, 1, openA)
			return func() { c.propose(c.leader, ballot1, 1, noOp) }
		}},
		"a value is proposed without a majority's promises": {checkQuorum, "the promises of {1}", func(c *checkerTest) func() {
			c.stand(c.leader, ballot1)
			c.promise(1, ballot1)
			return func() { c.propose(c.leader, ballot1, 1, openA) }
		}},
		"a value is proposed before all pages of the promises are sent": {checkQuorum, "the promises of {1}", func(c *checkerTest) func() {
			c.stand(c.leader, ballot1)
			c.promise(1, ballot1)
			c.durable(c.acceptors[1], []protocol.Record{&protocol.Promised{Ballot: ballot1}})
			c.tell(c.acceptors[1], &protocol.Promise{Ballot: ballot1, From: 1, Next: 5})
			c.tell(c.acceptors[1], &protocol.Promise{Ballot: ballot1, From: 9})
			return func() { c.propose(c.leader, ballot1, 1, openA) }
		}},
		"an instance beyond the pipeline is proposed": {checkMembers, "rule 13", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			return func() { c.propose(c.leader, ballot1, protocol.Alpha+1, openA) }
		}},
		"an instance is marked that is not decided": {checkMarks, "is not", func(c *checkerTest) func() {
			c.decide(1, openA)
			return func() { c.tell(c.leader, &protocol.Heartbeat{Ballot: ballot1, Mark: marks(1, 2)}) }
		}},
		"an instance is marked that another ballot decided differently": {checkMarks, "is not", func(c *checkerTest) func() {
			c.stand(c.leader, ballot1)
			c.promise(2, ballot1)
			c.promise(3, ballot1)
			c.propose(c.leader, ballot1, 1, openA)
			c.stand(c.rival, ballot2)
			c.promise(1, ballot2)
			c.promise(2, ballot2)
			c.propose(c.rival, ballot2, 1, noOp)
			c.vote(1, ballot2, 1, noOp)
			c.vote(2, ballot2, 1, noOp)
			return func() { c.tell(c.leader, &protocol.Heartbeat{Ballot: ballot1, Mark: marks(1, 1)}) }
		}},
		"a watermark is ahead of what is decided": {checkMarks, "decided up to 2", func(c *checkerTest) func() {
			c.decide(1, openA)
			return func() { c.tell(c.leader, &protocol.Heartbeat{Ballot: ballot1, Decided: 2}) }
		}},
		"a watermark covers a hole": {checkMarks, "it is up to 0", func(c *checkerTest) func() {
			c.lead(c.leader, ballot1)
			c.decide(2, openA)
			return func() { c.tell(c.leader, &protocol.Heartbeat{Ballot: ballot1, Decided: 2}) }
		}},
		"a Decided message has another value": {checkMarks, "reports a value", func(c *checkerTest) func() {
			c.apply(1, openA)
			return func() {
				c.tell(c.learner, &protocol.Decided{Decisions: []protocol.Decision{{Instance: 1, Value: noOp}}})
			}
		}},
		"an acceptor reports more instances as applied than it has": {checkMarks, "has applied 0", func(c *checkerTest) func() {
			c.decide(1, openA)
			return func() { c.tell(c.acceptors[0], &protocol.HeartbeatAck{Ballot: ballot1, Applied: 1}) }
		}},
	}.areNamed(t)
}

// Pages may be repeated and out of order, but must be contiguous.
func TestPagesOfAPromiseJoin(t *testing.T) {
	for name, test := range map[string]struct {
		pages []protocol.Span
		want  bool
	}{
		"one":                {[]protocol.Span{{First: 1}}, true},
		"two":                {[]protocol.Span{{First: 1, Last: 5}, {First: 5}}, true},
		"out of order":       {[]protocol.Span{{First: 5}, {First: 1, Last: 5}}, true},
		"a hole":             {[]protocol.Span{{First: 1, Last: 5}, {First: 6}}, false},
		"the end is missing": {[]protocol.Span{{First: 1, Last: 5}, {First: 5, Last: 9}}, false},
		"the beginning is":   {[]protocol.Span{{First: 2}}, false},
	} {
		if p := (pages{from: test.pages}); p.complete() != test.want {
			t.Errorf("%s: complete() = %t", name, !test.want)
		}
	}
}

// tellRestored restarts an acceptor with a promise of ballot2 that it has not logged. The result sends msg.
func (c *checkerTest) tellRestored(msg protocol.Message) func() {
	c.stand(c.rival, ballot2)
	c.again(c.acceptors[0], storage.Restored{Promised: ballot2})
	return func() { c.tell(c.acceptors[0], msg) }
}

// loseTransaction restarts a host whose database has gone back to its empty state.
func (c *checkerTest) loseTransaction(h *host) {
	h.damage = &damage{wentBack: true}
	c.again(h, storage.Restored{})
}
