package sim

import (
	"errors"
	"fmt"
	"testing"

	"paxos/acceptor"
	"paxos/internal/node"
	"paxos/list"
	"paxos/protocol"
)

func TestWhatAProcessHoldsIsJudged(t *testing.T) {
	c := newCheckerTest(t, ShapeRoles)
	a := c.newSubmitter("a", nonceA)
	c.apply(1, openA)
	c.apply(2, run(1, 1, a.payload(c.begins(a, 8))))
	voter, learner := c.checker.stateOf(c.acceptors[0]), c.checker.stateOf(c.learner)
	c.checkApplied(learner, 2, 1)
	c.wantFailure(checkOrder, "stands at instance 1", func() { c.checkApplied(learner, 1, 0) })
	c.wantFailure(checkReplicas, "2 entries at instance 2, and there are 1", func() { c.checkApplied(learner, 2, 2) })
	c.checkPromised(voter, ballot1, 0)
	c.wantFailure(checkPromise, "rule 2", func() { c.checkPromised(voter, protocol.Ballot{}, 0) })
	c.wantFailure(checkTrim, "rule 7", func() { c.checkPromised(voter, ballot1, 1) })
	c.checkSizes(learner, []node.Bound{{Name: "votes", Size: 5, Limit: 5}})
	c.wantFailure(checkBounds, "rule 8", func() { c.checkSizes(learner, []node.Bound{{Name: "votes", Size: 6, Limit: 5}}) })
}

func TestOnlyAMismatchedStoreIsStoppedAsOne(t *testing.T) {
	c := newCheckerTest(t, ShapeRoles)
	mismatch := fmt.Errorf("acceptor 1: %w", acceptor.ErrStoreMismatch)
	c.wantFailure(checkStopped, "its first store", func() { c.stopped(c.acceptors[0], mismatch) })
	c.acceptors[0].store++
	c.stopped(c.acceptors[0], mismatch)
	c.stopped(c.acceptors[1], errors.New("the disk is broken"))
}

func TestEntriesHandedOutAreJudged(t *testing.T) {
	c := newCheckerTest(t, ShapeRoles)
	a := c.newSubmitter("a", nonceA)
	c.apply(1, openA)
	one, two := a.payload(c.begins(a, 8)), a.payload(c.begins(a, 9))
	c.apply(2, run(1, 1, one, two))
	block := protocol.AppendPayload(protocol.AppendPayload(nil, one), two)
	c.checkHandedOut(c.learner, 0, 2, block)
	c.wantFailure(checkReplicas, "another entry 1", func() { c.checkHandedOut(c.learner, 1, 2, block) })
	c.wantFailure(checkReplicas, "reports the index 3", func() { c.checkHandedOut(c.learner, 0, 3, block) })
}

// replica returns a list to which the given values were applied.
func replica(values ...protocol.Value) *list.State {
	l := list.New(list.Options{Members: list.FirstMembers(members(1, 2, 3))})
	for n, v := range values {
		l.Apply(protocol.Instance(n+1), v, &protocol.Effects{})
	}
	return l
}

func TestReplicasAreCompared(t *testing.T) {
	c := newCheckerTest(t, ShapeRoles)
	a, b := c.newSubmitter("a", nonceA), c.newSubmitter("b", protocol.Nonce{2})
	openB := protocol.Value(nil).AppendOpen(protocol.Nonce{2})
	first, other := run(1, 1, a.payload(c.begins(a, 8))), run(1, 1, b.payload(c.begins(b, 8)))
	c.apply(1, openA)
	c.apply(2, first)
	s := c.checker.stateOf(c.learner)
	same := replica(openA, first)
	c.sameSessions("now", s, same)
	c.sameEntries("now", s, same.View(), nil, 0)
	c.sameMembers("now", s, same.Members())
	c.wantFailure(checkReplicas, "another session 1", func() { c.sameSessions("now", s, replica(openB, first)) })
	c.wantFailure(checkReplicas, "another session 1", func() { c.sameSessions("now", s, replica(openA, noOp)) })
	c.wantFailure(checkReplicas, "at instance 1", func() { c.sameSessions("now", s, replica(openA)) })
	c.wantFailure(checkReplicas, "another entry 0", func() { c.sameEntries("now", s, replica(openA, other).View(), nil, 0) })
	c.wantFailure(checkReplicas, "has 0 entries", func() { c.sameEntries("now", s, replica(openA).View(), nil, 0) })
	c.wantFailure(checkReplicas, "of epoch 0", func() { c.sameMembers("now", s, list.FirstMembers(members(1, 2))) })
}
