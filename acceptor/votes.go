package acceptor

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"paxos/protocol"
)

// voteTable holds the votes above the trim point. Their instances may be far apart.
// It shares the records with the log, so that a vote is allocated only once.
type voteTable struct {
	sorted []*protocol.Voted // by instance
	trim   protocol.Instance // votes up to here are deleted
	last   protocol.Instance // the highest instance with a vote, or trim if there is none
	bytes  int               // the sum of their voteCost
}

// voteCost returns the size at which a vote counts towards the limit, in bytes.
func voteCost(v protocol.Value) int { return len(v) + 64 }

func newVoteTable(trim protocol.Instance) voteTable {
	return voteTable{trim: trim, last: trim}
}

// find returns the number of votes below instance i, and whether i has one.
func (t *voteTable) find(i protocol.Instance) (at int, found bool) {
	if i > t.last { // the usual case
		return len(t.sorted), false
	}
	return slices.BinarySearchFunc(t.sorted, i, func(rec *protocol.Voted, i protocol.Instance) int {
		return cmp.Compare(rec.Vote.Instance, i)
	})
}

// get returns the vote for i, or nil if there is none.
func (t *voteTable) get(i protocol.Instance) *protocol.Vote {
	if at, found := t.find(i); found {
		return &t.sorted[at].Vote
	}
	return nil
}

// beyond returns the number of votes that are more than n instances above the trim point.
func (t *voteTable) beyond(n int) int {
	at, _ := t.find(t.trim + protocol.Instance(n) + 1)
	return len(t.sorted) - at
}

// put adds a vote above the trim point. It may only replace a vote in a lower ballot.
func (t *voteTable) put(rec *protocol.Voted) {
	i := rec.Vote.Instance
	if i <= t.trim {
		panic(fmt.Sprintf("acceptor: rule 6: vote for instance %d at or below the trim point %d", i, t.trim))
	}
	if at, found := t.find(i); found {
		held := t.sorted[at]
		if !held.Vote.Ballot.Less(rec.Vote.Ballot) {
			panic(fmt.Sprintf("acceptor: rule 2: vote for instance %d in ballot %s after one in %s",
				i, rec.Vote.Ballot, held.Vote.Ballot))
		}
		t.bytes -= voteCost(held.Vote.Value)
		t.sorted[at] = rec
	} else {
		t.sorted = slices.Insert(t.sorted, at, rec)
	}
	t.bytes += voteCost(rec.Vote.Value)
	t.last = max(t.last, i)
}

// trimTo deletes the votes up to and including upTo. The trim point never decreases.
func (t *voteTable) trimTo(upTo protocol.Instance) {
	if upTo <= t.trim {
		return
	}
	end, _ := t.find(upTo + 1)
	for _, rec := range t.sorted[:end] {
		t.bytes -= voteCost(rec.Vote.Value)
	}
	t.sorted = slices.Delete(t.sorted, 0, end)
	t.trim = upTo
	t.last = max(t.last, upTo)
}

// from iterates over the votes for instance i and above, in ascending order.
func (t *voteTable) from(i protocol.Instance) iter.Seq[*protocol.Vote] {
	return func(yield func(*protocol.Vote) bool) {
		first, _ := t.find(i)
		for _, rec := range t.sorted[first:] {
			if !yield(&rec.Vote) {
				return
			}
		}
	}
}
