package acceptor

import (
	"fmt"
	"iter"

	"paxos/internal/base/ring"

	"paxos/protocol"
)

// voteTable holds the votes above the trim point in a ring indexed by instance.
// It shares the records with the log, so that a vote is allocated only once.
type voteTable struct {
	slots ring.Ring[*protocol.Voted]
	trim  protocol.Instance // votes up to here are deleted
	last  protocol.Instance // the highest instance with a vote, or trim if there is none
	count int
	bytes int // the sum of their voteCost
}

// voteCost returns the size at which a vote counts towards the limit, in bytes.
func voteCost(v protocol.Value) int { return len(v) + 64 }

func newVoteTable(trim protocol.Instance) voteTable {
	return voteTable{trim: trim, last: trim}
}

// get returns the vote for i, or nil if there is none.
func (t *voteTable) get(i protocol.Instance) *protocol.Vote {
	if i <= t.trim || i > t.last {
		return nil
	}
	if rec := *t.slots.At(i); rec != nil {
		return &rec.Vote
	}
	return nil
}

// put adds a vote above the trim point. It may only replace a vote in a lower ballot.
func (t *voteTable) put(rec *protocol.Voted) {
	i := rec.Vote.Instance
	if i <= t.trim {
		panic(fmt.Sprintf("acceptor: rule 6: vote for instance %d at or below the trim point %d", i, t.trim))
	}
	t.slots.Cover(t.trim+1, i, 64)
	slot := t.slots.At(i)
	if held := *slot; held != nil {
		if !held.Vote.Ballot.Less(rec.Vote.Ballot) {
			panic(fmt.Sprintf("acceptor: rule 2: vote for instance %d in ballot %s after one in %s",
				i, rec.Vote.Ballot, held.Vote.Ballot))
		}
		t.drop(slot)
	}
	*slot = rec
	t.count++
	t.bytes += voteCost(rec.Vote.Value)
	t.last = max(t.last, i)
}

func (t *voteTable) drop(slot **protocol.Voted) {
	t.count--
	t.bytes -= voteCost((*slot).Vote.Value)
	*slot = nil
}

// trimTo deletes the votes up to and including upTo. The trim point never decreases.
func (t *voteTable) trimTo(upTo protocol.Instance) {
	if upTo <= t.trim {
		return
	}
	for i := t.trim + 1; i <= min(upTo, t.last); i++ {
		if slot := t.slots.At(i); *slot != nil {
			t.drop(slot)
		}
	}
	t.trim = upTo
	t.last = max(t.last, upTo)
}

// from iterates over the votes for instance i and above, in ascending order.
func (t *voteTable) from(i protocol.Instance) iter.Seq[*protocol.Vote] {
	return func(yield func(*protocol.Vote) bool) {
		for i := max(i, t.trim+1); i <= t.last; i++ {
			if v := t.get(i); v != nil && !yield(v) {
				return
			}
		}
	}
}
