package storage

import (
	"bytes"

	"paxos/protocol"
)

// The log records the decisions after the checkpoint, so that a start finds them without a peer.
//
// Invariant: a value is restored as decided only if a record has it, or names the ballot of a vote that has it.
// A ballot has one value for an instance (rule 3), so that holds whichever other records are lost. Nothing else
// depends on these records: only a checkpoint lets an acceptor forget its votes (rule 7).
//
// With these records, a trickle of values never rewrites the head of the list, and a process with nothing new
// writes nothing. A learner that waits for the reader of its output records nothing meanwhile.

// Learned returns the last instance whose decision is durable, in the checkpoint or in the log. A start
// restores all decisions up to it, if the caller has recorded them in order and without gaps.
func (s *Store) Learned() protocol.Instance { return protocol.Instance(s.log.learned.Load()) }

// raiseLearned may be called by a commit and a checkpoint at the same time.
func (l *recordLog) raiseLearned(i protocol.Instance) {
	for old := l.learned.Load(); old < uint64(i); old = l.learned.Load() {
		l.learned.CompareAndSwap(old, uint64(i))
	}
}

// learn applies a decision. It does not retain the value.
func (r *Replay) learn(d protocol.Decision) {
	if d.Instance > r.Applied {
		r.decided[d.Instance] = bytes.Clone(d.Value)
	}
}

// learnVotes applies the decisions of a mark, up to the first one whose vote is lost.
func (r *Replay) learnVotes(mark protocol.CommitMark) {
	for i := max(mark.First, r.Applied+1); i <= mark.Last && r.votes[i].Ballot == mark.Ballot; i++ {
		r.decided[i] = r.votes[i].Value
	}
}

// consecutiveDecisions returns the decisions that follow the checkpoint without a gap.
func (r *Replay) consecutiveDecisions() (all []protocol.Decision) {
	for i := r.Applied + 1; ; i++ {
		value, found := r.decided[i]
		if !found {
			return all
		}
		all = append(all, protocol.Decision{Instance: i, Value: value})
	}
}
