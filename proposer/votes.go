package proposer

import (
	"bytes"
	"fmt"

	"paxos/protocol"
)

// votes is what promises report about the instances that may be open: for
// each, the vote with the highest ballot that any acceptor reported (rule 5).
//
// It may contain promises of acceptors beyond the majority, and pages of an acceptor that did
// not deliver all. That is safe, because every vote is for a value that was proposed in its
// ballot. If a value was chosen in a lower ballot, the vote is for the same value. If one was
// chosen in a higher ballot, a member of the majority reported a vote at least as high.
type votes struct {
	trim protocol.Instance // everything up to here is decided (rule 6)
	last protocol.Instance // the highest instance with a vote
	best map[protocol.Instance]protocol.Vote
}

func newVotes() votes { return votes{best: make(map[protocol.Instance]protocol.Vote)} }

func (v *votes) add(vote protocol.Vote) {
	v.last = max(v.last, vote.Instance)
	if vote.Instance <= v.trim {
		return
	}
	if best, ok := v.best[vote.Instance]; !ok || best.Ballot.Less(vote.Ballot) {
		v.best[vote.Instance] = vote
	}
}

// trimTo raises the trim point. An instance at or below it is
// decided even without a vote, so the votes there are not needed.
func (v *votes) trimTo(trim protocol.Instance) {
	if trim <= v.trim {
		return
	}
	v.trim = trim
	for i := range v.best {
		if i <= trim {
			delete(v.best, i)
		}
	}
}

// choose is the rule of phase 1. It returns what must be proposed for i: the value of the vote with
// the highest ballot, or a no-op if no acceptor reported a vote, a later vote exists, and the
// instance is above applied, up to which this process has applied what is decided.
//
// If the instance was applied here but no acceptor reported a vote, nothing may be proposed for
// it, and ok is false. Had it been decided in a lower ballot, a member of the majority would have
// voted for it before promising this one, and would still have the vote, because the instance is
// above all trim points. It was therefore decided in a higher ballot, whose proposer is active.
func (v *votes) choose(i, applied protocol.Instance) (value protocol.Value, ok bool) {
	if i <= v.trim || i > v.last {
		panic(fmt.Sprintf("proposer: rule 5: recovery of instance %d, trim point %d, last vote %d", i, v.trim, v.last))
	}
	if vote, reported := v.best[i]; reported {
		return vote.Value, true // it may be chosen already, so no other value may be proposed
	}
	return noOp, i > applied
}

// noOp fills an instance in which nothing can have been chosen, so that the later ones can be applied.
var noOp protocol.Value

// allow reports whether value must be proposed for i.
func (v *votes) allow(i, applied protocol.Instance, value protocol.Value) bool {
	chosen, ok := v.choose(i, applied)
	return ok && bytes.Equal(chosen, value)
}
