package machine

import (
	"bytes"
	"slices"
	"sort"
	"time"

	"paxos/protocol"
)

// learned has the decisions that are applied, but not in the store yet. Under a heavy load, a checkpoint
// takes them. Otherwise they go to the log, where they cost their own size at most, however large the list's head is.
//
// A witness has none: it keeps no list, and its checkpoints wait for those of the other voters.
type learned struct {
	waiting  []learnedAt       // in ascending order
	recorded protocol.Instance // the last instance that was passed to the disk
	stored   protocol.Instance // the last one that is durable
	retryAt  protocol.Time     // when to check again whether the disk has caught up
}

// learnedAt is a decision, and when it was applied.
type learnedAt struct {
	protocol.Decision
	at protocol.Time
}

const (
	// recordAlongAfter is the age from which decisions share the sync of other records.
	recordAlongAfter = 250 * time.Millisecond
	// recordAloneAfter is the age at which they get a sync of their own. It ends before an idle group falls asleep.
	recordAloneAfter = 500 * time.Millisecond
	// recordRetry is the pause while the disk has not written the previous ones.
	recordRetry = 50 * time.Millisecond
)

// Replay applies the decisions that the store has after its checkpoint. It must be called before the first turn.
// After an error, an instance may be applied in part, and the machine must not be used.
func (m *Machine) Replay(decisions []protocol.Decision) error {
	if len(decisions) > 0 {
		// They take the path of a peer's decisions, so that all cores follow the list as in any turn.
		m.Learner.Step(0, m.Self, &protocol.Decided{Decisions: decisions}, &m.out)
		m.applyAll(0)
	}
	return m.out.Fatal
}

// Stored reports that the store has the decisions up to instance i.
func (m *Machine) Stored(i protocol.Instance) {
	l := &m.learned
	l.stored = i
	if n := sort.Search(len(l.waiting), func(n int) bool { return l.waiting[n].Instance > i }); n > 0 {
		l.waiting = slices.Delete(l.waiting, 0, n)
	}
}

// RecordDeadline returns when RecordDue must be called, or 0 if no decision waits.
func (m *Machine) RecordDeadline() protocol.Time {
	if len(m.learned.waiting) == 0 {
		return 0
	}
	return max(m.learned.waiting[0].at.Add(recordAloneAfter), m.learned.retryAt)
}

// RecordDue reports whether it is time for RecordLearned.
func (m *Machine) RecordDue(now protocol.Time) bool {
	l := &m.learned
	patience := recordAloneAfter
	if len(m.out.Records) > 0 {
		patience = recordAlongAfter
	}
	if len(l.waiting) == 0 || now.Sub(l.waiting[0].at) < patience {
		return false
	}
	if l.stored < l.recorded { // records must not pile up before a disk that hangs (rule 8)
		l.retryAt = now.Add(recordRetry)
		return false
	}
	return true
}

// RecordLearned adds the waiting decisions to the output. It must not be called while a checkpoint
// is being written: the replay after that one may begin behind a vote that a record would refer to.
func (m *Machine) RecordLearned() {
	l := &m.learned
	var votes []protocol.Vote
	if m.Acceptor != nil {
		votes = m.Acceptor.VotesAbove(l.waiting[0].Instance - 1)
	}
	m.out.Persist(learnedRecords(l.waiting, votes))
	l.recorded = l.waiting[len(l.waiting)-1].Instance
	l.waiting = nil
}

// learnedRecords returns the records for consecutive decisions. They refer to the votes
// that have the decided values, so that these are not written twice. votes are in ascending order.
func learnedRecords(decisions []learnedAt, votes []protocol.Vote) (records []protocol.Record) {
	var last *protocol.LearnedVotes
	for _, d := range decisions {
		for len(votes) > 0 && votes[0].Instance < d.Instance {
			votes = votes[1:]
		}
		voted := len(votes) > 0 && votes[0].Instance == d.Instance
		switch {
		case !voted || !bytes.Equal(votes[0].Value, d.Value):
			records = append(records, &protocol.Learned{Decision: d.Decision})
		case last != nil && last.Mark.Ballot == votes[0].Ballot && last.Mark.Last+1 == d.Instance:
			last.Mark.Last++
		default:
			span := protocol.Span{First: d.Instance, Last: d.Instance}
			last = &protocol.LearnedVotes{Mark: protocol.CommitMark{Ballot: votes[0].Ballot, Span: span}}
			records = append(records, last)
		}
	}
	return records
}
