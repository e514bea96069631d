package sim

import (
	"fmt"
	"slices"
	"strings"

	"paxos/internal/folder/diskread"
	"paxos/protocol"
	"paxos/storage"
)

// What is reported as decided must be decided: by a majority of votes that were
// already sent, as counted by the checker.

// marks checks the commit mark of a leader. Marks overlap, so instances that were
// already checked are skipped.
func (j *checker) marks(s *storeState, u *ballotUse, m protocol.CommitMark) {
	if m.IsZero() {
		return
	}
	if m.Ballot != u.ballot {
		j.fail(checkMarks, "%s marks instances %s in ballot %s, but its ballot is %s", s, m.Span, m.Ballot, u.ballot)
	}
	first := m.First
	if u.marked.First != 0 && u.marked.First <= first && first <= u.marked.Last+1 {
		first = u.marked.Last + 1
	}
	for i := first; i <= m.Last; i++ {
		x := j.log.at(i)
		if p := x.in(u); x.chosen == nil || p == nil || p.hash != x.hash {
			j.fail(checkMarks, "%s marks instance %s as decided with the value of ballot %s, but it is not", s, i, u.ballot)
		}
	}
	if first > m.Last {
		return
	}
	if first != u.marked.Last+1 || u.marked.First == 0 {
		u.marked.First = first
	}
	u.marked.Last = m.Last
}

// watermark checks the claim that all instances up to i are decided.
func (j *checker) watermark(s *storeState, i protocol.Instance) {
	if i > j.log.prefix {
		j.fail(checkMarks, "%s reports everything as decided up to %s, but it is up to %s", s, i, j.log.prefix)
	}
}

// decided checks a message with decisions.
func (j *checker) decided(s *storeState, m *protocol.Decided) {
	j.watermark(s, m.Applied)
	for _, d := range m.Decisions {
		if x := j.log.at(d.Instance); x.chosen == nil || x.hash != hashOf(d.Value) {
			j.fail(checkMarks, "%s reports a value of %d bytes as decided for instance %s, but it is not", s, len(d.Value), d.Instance)
		}
	}
}

// trimmed checks a process's claim that it can serve only a checkpoint.
func (j *checker) trimmed(s *storeState, m *protocol.Trimmed) {
	j.watermark(s, m.Applied)
	if m.Trim > s.applied {
		j.fail(checkTrim, "rule 7: %s reports that it has forgotten up to %s, but has applied %s", s, m.Trim, s.applied)
	}
}

// readAt checks that a read sees everything that was chosen before it was requested (rule 12).
func (j *checker) readAt(m *protocol.ReadAt) {
	if h := j.w.hostOf(m.Target.ID); h != nil && h.peer == m.Target {
		if s := j.stateOf(h); s.asked == m.ID && m.Instance < s.floor {
			j.fail(checkLinear, "rule 12: %s may read at instance %s, but %s was chosen before it asked", s, m.Instance, s.floor)
		}
	}
}

// opened and acks check answers to clients.
func (j *checker) opened(s *storeState, m *protocol.Opened) {
	if !j.reference.opened(m.Session, m.Nonce) {
		j.fail(checkValidity, "%s reports session %d to a client as open, but it is not", s, m.Session)
	}
}

func (j *checker) acks(s *storeState, m *protocol.Acks) {
	for _, a := range m.Acks {
		if in := j.reference.sessions[a.Session]; in != nil && a.Through > in.last {
			j.fail(checkValidity, "%s acknowledges command %d of session %d, but applied are those up to %d", s, a.Through, a.Session, in.last)
		}
	}
}

// applied checks an instance that a process applies. Instances must be applied in order, once per
// life, with the value that a majority has chosen (rules 3 and 4). The checker applies an instance
// when the first process does.
func (j *checker) applied(h *host, i protocol.Instance, value []byte) {
	if j == nil {
		return
	}
	s := j.stateOf(h)
	if i != s.applied+1 {
		j.fail(checkOrder, "%s applies instance %s after instance %s", s, i, s.applied)
	}
	s.applied = i
	x := j.log.at(i)
	switch {
	case x.chosen == nil:
		var voted voters
		for _, p := range x.proposals {
			voted |= p.reported
		}
		j.fail(checkAgreement, "rule 4: %s applies instance %s, but no majority has reported votes for any value: of the acceptors %s, only %s have voted",
			s, i, j.members.at(i).voters, voted)
	case x.hash != hashOf(value):
		j.fail(checkAgreement, "%s applies a value of %d bytes for instance %s, but another one was chosen in ballot %s", s, len(value), i, x.chosen.ballot)
	}
	if i == j.reference.applied+1 {
		j.applyValue(i, value)
	}
}

// installed checks the installation of a checkpoint at instance i.
func (j *checker) installed(h *host, i protocol.Instance) {
	if j == nil {
		return
	}
	s := j.stateOf(h)
	if i <= s.applied || i > j.reference.applied {
		j.fail(checkOrder, "%s installs a checkpoint of instance %s, but has applied %s, and the latest applied instance is %s", s, i, s.applied, j.reference.applied)
	}
	s.applied = i
	s.checkpoint = max(s.checkpoint, i)
}

// checkpointed checks a checkpoint at instance i that has become durable.
func (j *checker) checkpointed(h *host, i protocol.Instance) {
	if j == nil {
		return
	}
	s := j.stateOf(h)
	if i > s.applied {
		j.fail(checkTrim, "rule 7: %s has a checkpoint at instance %s, but has applied %s", s, i, s.applied)
	}
	if h.witness && i > s.checkpoint {
		j.checkWitness(s, i)
	}
	s.checkpoint = max(s.checkpoint, i)
}

// checkHandedOut compares entries that a learner delivers with the reference list.
func (j *checker) checkHandedOut(h *host, first uint64, count int, block []byte) {
	index := first
	for rest := block; len(rest) > 0; index++ {
		payload, after, err := protocol.NextPayload(rest)
		if err != nil || !j.reference.has(index, payload) {
			j.fail(checkReplicas, "%s delivers another entry %d than was decided", j.stateOf(h), index)
		}
		rest = after
	}
	if index != first+uint64(count) {
		j.fail(checkReplicas, "%s delivers %d entries from %d on, and reports the index %d", j.stateOf(h), index-first, first, count)
	}
}

// checkRestored checks that a process finds all its durable data when it restarts.
// On a store that was never used, there is nothing to find. After damage, a process may lose
// its round, and an acceptor that knows of it may lose votes, but no promise (rule 14).
func (j *checker) checkRestored(s *storeState, r storage.Restored) {
	lossy := s.host.damage != nil && (r.Recovering || !s.host.voter())
	switch {
	case r.Promised.Less(s.promised):
		j.fail(checkPromise, "rule 2: %s remembers its promise of ballot %s, but %s was durable", s, r.Promised, s.promised)
	case r.Round < s.round && !lossy:
		j.fail(checkBallot, "rule 3: %s remembers its round %d, but %d was durable", s, r.Round, s.round)
	case r.Applied < s.checkpoint:
		j.fail(checkTrim, "rule 7: %s remembers its checkpoint at instance %s, but the one at %s was durable", s, r.Applied, s.checkpoint)
	case r.Applied > j.reference.applied:
		j.fail(checkOrder, "%s remembers that it has applied %s, but the latest applied instance is %s", s, r.Applied, j.reference.applied)
	}
	if j.onFirstStore(s) {
		j.checkRestoredVotes(s, r, lossy)
	}
}

// checkRestoredVotes checks that every durable vote above the checkpoint was restored,
// or one in a higher ballot. The restored votes replace the recorded durable ones.
func (j *checker) checkRestoredVotes(s *storeState, r storage.Restored, lossy bool) {
	me := voter(s.host.peer.ID)
	if lossy {
		j.forget(s, r.Applied)
	} else if i, p := j.log.omitted(r.Votes, r.Applied+1, j.log.end(), func(p *proposal) bool { return p.durable&me != 0 }); p != nil {
		j.fail(checkDurability, "rule 1: %s does not remember its vote for instance %s in ballot %s", s, i, p.in.ballot)
	}
	for i := r.Applied + 1; i <= j.log.end(); i++ {
		for _, p := range j.log.at(i).proposals {
			p.unread &^= me
			if diskread.IsBadBlock(r.Salvaged) {
				p.unread |= (p.durable | p.cast) & me
				p.cast |= p.unread & me // for a further start
			} else {
				p.cast &^= me
			}
			p.durable &^= me
		}
	}
	for _, v := range r.Votes {
		if v.Instance > r.Applied {
			j.stored(s, v)
		}
	}
}

// voterHistory holds the voters of every instance, which the checker derives from
// the decided changes itself (rule 13). It keeps all configurations.
type voterHistory struct {
	configs    []config // in ascending order
	epoch      uint64
	changing   bool // the change to the last configuration is not settled
	voters     []protocol.NodeID
	learners   []protocol.NodeID
	unpromoted voters          // the members of protocol.KindLearner
	next       protocol.NodeID // lowest id that no member has had
}

// config is a set of voters, and the first instance that they vote on.
type config struct {
	from   protocol.Instance
	voters voters
}

// at returns the configuration that governs an instance.
func (e *voterHistory) at(i protocol.Instance) config {
	for n := len(e.configs) - 1; n > 0; n-- {
		if i >= e.configs[n].from {
			return e.configs[n]
		}
	}
	return e.configs[0]
}

// majority reports whether v contains a majority of c.
func (c config) majority(v voters) bool { return 2*(v&c.voters).count() > c.voters.count() }

// apply applies a change of the members that was decided at instance i. The change is ignored
// unless its epoch is current, no other change is pending, and no removed id returns. New voters
// take effect protocol.Alpha instances later.
func (e *voterHistory) apply(i protocol.Instance, c *protocol.Change) {
	latest := e.configs[len(e.configs)-1]
	switch {
	case c.Epoch != e.epoch:
		return
	case c.Settle:
		e.changing = e.changing && i < latest.from
		return
	case e.changing || c.Next < e.next || e.returns(c.Voters) || e.returns(c.Learners):
		return
	}
	voters := protocol.IDs(c.Voters)
	if !slices.Equal(voters, e.voters) {
		e.configs = append(e.configs, config{i + protocol.Alpha, votersOf(voters)})
		e.changing = true
	}
	e.epoch++
	e.voters, e.learners, e.next = voters, protocol.IDs(c.Learners), c.Next
}

// returns reports whether list has the id of a removed member.
func (e *voterHistory) returns(list []protocol.Member) bool {
	return slices.ContainsFunc(list, func(m protocol.Member) bool { return m.ID < e.next && !e.has(m.ID) })
}

// has reports whether id is a member after the last decided change.
func (e *voterHistory) has(id protocol.NodeID) bool {
	return slices.Contains(e.voters, id) || slices.Contains(e.learners, id)
}

func votersOf(ids []protocol.NodeID) (v voters) {
	for _, id := range ids {
		v |= voter(id)
	}
	return v
}

func (v voters) String() string {
	var ids []string
	for id := protocol.NodeID(1); id <= maxVoters; id++ {
		if v&voter(id) != 0 {
			ids = append(ids, fmt.Sprint(uint32(id)))
		}
	}
	return "{" + strings.Join(ids, " ") + "}"
}
