package sim

import (
	"paxos/protocol"
	"paxos/storage"
)

// stored returns the last instance that a start must restore.
func (s *storeState) stored() protocol.Instance { return max(s.checkpoint, s.learned) }

// recordedDecision checks a decision that has become durable in the log.
func (j *checker) recordedDecision(s *storeState, i protocol.Instance, hash uint64) {
	if x := j.log.at(i); x.chosen == nil || x.hash != hash {
		j.fail(checkMarks, "%s records a value as decided for instance %s, but it is not", s, i)
	}
	if i > s.stored()+1 {
		j.fail(checkDurability, "%s records the decision of instance %s, but has only those up to %s", s, i, s.stored())
	}
	s.learned = max(s.learned, i)
}

// recordedMark checks decisions that refer to the store's votes.
func (j *checker) recordedMark(s *storeState, mark protocol.CommitMark) {
	for i := mark.First; i <= mark.Last; i++ {
		p := j.log.at(i).in(j.ballots.get(mark.Ballot))
		if p == nil {
			j.fail(checkMarks, "%s records instance %s as decided in ballot %s, which has not proposed it", s, i, mark.Ballot)
		}
		j.recordedDecision(s, i, p.hash)
	}
}

// checkRestoredDecisions checks that a start finds all durable decisions, unless
// the log was damaged. Their values are checked when the process applies them.
func (j *checker) checkRestoredDecisions(s *storeState, r storage.Restored) {
	restored := r.Applied + protocol.Instance(len(r.Learned))
	if restored < s.learned && s.host.damage == nil {
		j.fail(checkDurability, "%s remembers the decisions up to instance %s, but those up to %s were durable", s, restored, s.learned)
	}
	s.learned = restored
	if r.Salvaged != nil { // the next replay begins after their records
		s.learned = r.Applied
	}
}
