package sim

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	"paxos/protocol"
)

// voters is a bit set of acceptors, by id.
type voters uint64

// maxVoters is the highest possible id of an acceptor in a run.
const maxVoters = 64

func voter(id protocol.NodeID) voters { return 1 << (id - 1) }

func (v voters) count() int { return bits.OnesCount64(uint64(v)) }

// decisions is the checker's log of instances.
type decisions struct {
	instances []instance        // instance i is at index i-1
	prefix    protocol.Instance // all instances up to here are chosen
	top       protocol.Instance // the highest chosen instance
}

// instance holds all proposals for an instance.
type instance struct {
	proposals []*proposal // in the order in which they were first sent
	chosen    *ballotUse  // the ballot that first chose the value; nil: none
	hash      uint64      // of the chosen value
	length    uint64      // length of the reference list after this instance
}

// proposal is the value that a ballot proposes for an instance, and the votes for it.
type proposal struct {
	in        *ballotUse
	hash      uint64
	size      int
	first     protocol.Ack // the session and the number of its first command; zero: it begins with none
	cast      voters       // acceptors that have handed their vote to the disk
	durable   voters       // acceptors whose vote is durable
	reported  voters       // acceptors that have sent their vote
	forgotten voters       // acceptors that may have lost their vote through damage
	unread    voters       // acceptors that may have their vote in a block that they could not read at their start
	chosen    bool         // a majority has sent its votes
}

// at returns the entry of an instance.
func (d *decisions) at(i protocol.Instance) *instance {
	for protocol.Instance(len(d.instances)) < i {
		d.instances = append(d.instances, instance{})
	}
	return &d.instances[i-1]
}

// end returns the highest instance with an entry.
func (d *decisions) end() protocol.Instance { return protocol.Instance(len(d.instances)) }

// in returns the proposal of a ballot, nil if there is none.
func (x *instance) in(u *ballotUse) *proposal {
	for _, p := range x.proposals {
		if p.in == u {
			return p
		}
	}
	return nil
}

// omitted returns the first proposal for an instance from first to last that an acceptor has voted for,
// but for which its votes have neither that ballot nor a higher one. It returns nil if there is none.
func (d *decisions) omitted(votes []protocol.Vote, first, last protocol.Instance, voted func(*proposal) bool) (protocol.Instance, *proposal) {
	for i := first; i <= last; i++ {
		for len(votes) > 0 && votes[0].Instance < i {
			votes = votes[1:]
		}
		for _, p := range d.at(i).proposals {
			if voted(p) && (len(votes) == 0 || votes[0].Instance != i || votes[0].Ballot.Less(p.in.ballot)) {
				return i, p
			}
		}
	}
	return 0, nil
}

// ballots holds all ballots that were used.
type ballots map[protocol.Ballot]*ballotUse

// ballotUse is the use of one ballot. Votes are counted per ballot (rule 3).
type ballotUse struct {
	ballot   protocol.Ballot
	owner    *storeState
	life     int
	promised voters           // acceptors that have sent their complete promise
	pages    [maxVoters]pages // parts of promises, by acceptor
	marked   protocol.Span    // instances in the ballot's marks that were checked
}

// get returns the use of a ballot, and creates it if necessary.
func (b ballots) get(x protocol.Ballot) *ballotUse {
	u := b[x]
	if u == nil {
		u = &ballotUse{ballot: x}
		b[x] = u
	}
	return u
}

// owned checks that a ballot belongs to its sender, in its current life (rule 3).
func (j *checker) owned(s *storeState, x protocol.Ballot) *ballotUse {
	u := j.ballots.get(x)
	if u.owner == s && u.life == s.life {
		return u
	}
	switch {
	case u.owner != nil:
		j.fail(checkBallot, "rule 3: %s uses ballot %s in its life %d, that %s used in its life %d", s, x, s.life, u.owner, u.life)
	case x.Proposer != s.host.peer.ID:
		j.fail(checkBallot, "rule 3: %s uses ballot %s of another proposer", s, x)
	case x.Round > s.logged.round:
		j.fail(checkBallot, "rule 3: %s uses ballot %s, and durable is only its round %d", s, x, s.logged.round)
	case s.incarnated != 0 && s.incarnated != x.Incarnation:
		j.fail(checkBallot, "rule 3: %s uses ballot %s, but had the incarnation %x in the same life", s, x, s.incarnated)
	case s.incarnated == 0:
		// A new life must have a new incarnation. A scan is fast enough, because there are
		// few ballots.
		for other, u := range j.ballots {
			if u.owner != nil && other.Proposer == x.Proposer && other.Incarnation == x.Incarnation {
				j.fail(checkBallot, "rule 3: %s begins its life %d with the incarnation %x of an earlier one", s, s.life, x.Incarnation)
			}
		}
	}
	s.incarnated = x.Incarnation
	u.owner, u.life = s, s.life
	return u
}

// pages holds the pages of an acceptor's promise that were sent.
type pages struct {
	from []protocol.Span // From and Next of each page; Next is 0 for the last page
}

// reliesOn checks that a promise has reached the log before a message reports it (rule 1).
func (j *checker) reliesOn(s *storeState, b protocol.Ballot) {
	if s.logged.promised.Less(b) {
		j.fail(checkDurability, "rule 1: %s promises ballot %s, but only %s is durable", s, b, s.logged.promised)
	}
}

// promises checks a page of a promise (phase 1b). The promise must be durable (rule 1) and not
// lower than an earlier one (rule 2), the page must have all votes in its range, and its trim point
// must be covered by a durable checkpoint (rules 5 to 7).
func (j *checker) promises(s *storeState, m *protocol.Promise) {
	switch {
	case m.Ballot.Less(s.reported):
		j.fail(checkPromise, "rule 2: %s promises ballot %s, but has promised %s", s, m.Ballot, s.reported)
	case m.Trim > s.checkpoint:
		j.fail(checkTrim, "rule 7: %s has forgotten the votes up to %s, but its checkpoint is at %s", s, m.Trim, s.checkpoint)
	}
	j.reliesOn(s, m.Ballot)
	for _, b := range m.Pins {
		if b.Acceptor != s.host.peer.ID && !slices.Contains(s.logged.bindings, b) {
			j.fail(checkDurability, "rule 1: %s reports its binding of acceptor %s before that is durable", s, b.Acceptor)
		}
	}
	s.reported = m.Ballot
	if !j.onFirstStore(s) {
		return
	}
	j.checkPage(s, m)
	j.addPage(s, j.ballots.get(m.Ballot), m)
}

// checkPage checks that a page has all the acceptor's votes in its range.
func (j *checker) checkPage(s *storeState, m *protocol.Promise) {
	last := j.log.end()
	if m.Next != 0 {
		last = min(last, m.Next-1)
	}
	me := voter(s.host.peer.ID)
	matters := func(p *proposal) bool { return p.reported&me != 0 && (p.chosen || p.forgotten&me == 0) }
	if i, p := j.log.omitted(m.Votes, max(m.From, m.Trim+1), last, matters); p != nil {
		j.fail(checkPromise, "rule 5: %s promises ballot %s without its vote for instance %s in ballot %s", s, m.Ballot, i, p.in.ballot)
	}
	for _, v := range m.Votes {
		if p := j.log.at(v.Instance).in(j.ballots.get(v.Ballot)); p == nil || p.hash != hashOf(v.Value) || p.durable&me == 0 {
			j.fail(checkDurability, "rule 1: %s promises ballot %s with a vote for instance %s in ballot %s that it did not store", s, m.Ballot, v.Instance, v.Ballot)
		}
	}
}

// addPage records a page. The promise is complete when its pages are contiguous
// from the first to the last.
func (j *checker) addPage(s *storeState, u *ballotUse, m *protocol.Promise) {
	me := voter(s.host.peer.ID)
	if u.promised&me != 0 {
		return
	}
	reported := &u.pages[s.host.peer.ID-1]
	reported.from = append(reported.from, protocol.Span{First: m.From, Last: m.Next})
	if reported.complete() {
		u.promised |= me
		reported.from = nil
	}
}

// complete reports whether the pages cover all instances. They may be in any order.
func (p *pages) complete() bool {
	slices.SortFunc(p.from, func(a, b protocol.Span) int { return cmp.Compare(a.First, b.First) })
	next := protocol.Instance(1)
	for _, page := range p.from {
		switch {
		case page.First > next:
			return false
		case page.Last == 0:
			return true
		}
		next = max(next, page.Last)
	}
	return false
}

// heartbeatAck checks an acceptor's answer to a Heartbeat. The acceptor must not have
// promised a higher ballot, and must have applied and checkpointed what it reports.
func (j *checker) heartbeatAck(s *storeState, m *protocol.HeartbeatAck) {
	switch {
	case m.Ballot.Less(s.reported):
		j.fail(checkPromise, "rule 12: %s follows ballot %s, but has promised %s", s, m.Ballot, s.reported)
	case m.Trim > s.checkpoint:
		j.fail(checkTrim, "rule 7: %s reports that it has %s durably, but its checkpoint is at %s", s, m.Trim, s.checkpoint)
	case m.Applied > s.applied:
		j.fail(checkMarks, "%s reports that it has applied %s, but has applied %s", s, m.Applied, s.applied)
	}
}

// proposes checks a proposal (phase 2a). A ballot must propose only one value for
// an instance (rule 3), which must be the chosen one if there is one (rule 5).
func (j *checker) proposes(s *storeState, m *protocol.Accept) {
	u := j.owned(s, m.Ballot)
	j.marks(s, u, m.Mark)
	if m.Instance > s.applied+protocol.Alpha {
		j.fail(checkMembers, "rule 13: %s proposes instance %s, but has applied %s", s, m.Instance, s.applied)
	}
	x := j.log.at(m.Instance)
	hash := hashOf(m.Value)
	if p := x.in(u); p != nil {
		if p.hash != hash || p.size != len(m.Value) {
			j.fail(checkBallot, "rule 3: %s proposes for instance %s in ballot %s another value than before: %d bytes instead of %d",
				s, m.Instance, m.Ballot, len(m.Value), p.size)
		}
		return
	}
	// A majority of the instance's voters must have sent complete promises (rules 4, 5 and 13).
	if c := j.members.at(m.Instance); !c.majority(u.promised) {
		j.fail(checkQuorum, "rule 5: %s proposes instance %s in ballot %s with the promises of %s, of the voters %s",
			s, m.Instance, u.ballot, u.promised, c.voters)
	}
	p := &proposal{in: u, hash: hash, size: len(m.Value)}
	if item, _, err := m.Value.Next(); len(m.Value) > 0 && err == nil {
		p.first = protocol.Ack{Session: item.Run.Session, Through: item.Run.First}
	}
	if x.chosen != nil && x.chosen.ballot.Less(m.Ballot) && x.hash != hash {
		chosen := x.in(x.chosen)
		j.fail(checkAgreement, "rule 5: two values for instance %s: acceptors %s chose %s in ballot %s, but %s proposes %s in ballot %s",
			m.Instance, chosen.reported, chosen, x.chosen.ballot, s, p, m.Ballot)
	}
	x.proposals = append(x.proposals, p)
}

// String describes the value of a proposal.
func (p *proposal) String() string {
	switch {
	case p.size == 0:
		return "a no-op"
	case p.first.Session == 0:
		return fmt.Sprintf("a value of %d bytes", p.size)
	}
	return fmt.Sprintf("a value of %d bytes with command %d of session %d", p.size, p.first.Through, p.first.Session)
}

// choose records that a majority has voted for a proposal. No other value may be
// chosen for the instance, or proposed in a higher ballot.
func (j *checker) choose(s *storeState, i protocol.Instance, x *instance, p *proposal) {
	if x.chosen != nil && x.hash != p.hash {
		j.fail(checkAgreement, "instance %s is chosen in ballot %s, and with another value in ballot %s: the last vote is that of %s",
			i, x.chosen.ballot, p.in.ballot, s)
	}
	for _, other := range x.proposals {
		if p.in.ballot.Less(other.in.ballot) && other.hash != p.hash {
			j.fail(checkAgreement, "rule 5: two values for instance %s: acceptors %s chose %s in ballot %s, but ballot %s has proposed %s",
				i, p.reported, p, p.in.ballot, other.in.ballot, other)
		}
	}
	if x.chosen == nil {
		x.chosen, x.hash = p.in, p.hash
	}
	j.log.top = max(j.log.top, i)
	for j.log.prefix < j.log.end() && j.log.at(j.log.prefix+1).chosen != nil {
		j.log.prefix++
	}
}

// recorded checks a record that has become durable. Promises in the log must not
// go down, and a vote is also a promise (rule 2).
func (j *checker) recorded(s *storeState, rec protocol.Record) {
	switch rec := rec.(type) {
	case *protocol.Promised:
		j.raisePromise(s, rec.Ballot)
	case *protocol.Voted:
		if !j.repeatsOldVote(s, rec.Vote) {
			j.raisePromise(s, rec.Vote.Ballot)
		}
		j.stored(s, rec.Vote)
	case *protocol.Round:
		if rec.Round <= s.round {
			j.fail(checkBallot, "rule 3: %s records its round %d after its round %d", s, rec.Round, s.round)
		}
		s.round = rec.Round
		s.logged.round = rec.Round
	case *protocol.StoreBound:
		if !slices.Contains(s.logged.bindings, rec.Pin) {
			s.logged.bindings = append(s.logged.bindings, rec.Pin)
		}
	case *protocol.Learned:
		j.recordedDecision(s, rec.Decision.Instance, hashOf(rec.Decision.Value))
	case *protocol.LearnedVotes:
		j.recordedMark(s, rec.Mark)
	}
}

// repeatsOldVote reports whether a repair writes a vote again that the store cast before its last promise.
// The votes of a member's later stores are not tracked.
func (j *checker) repeatsOldVote(s *storeState, v protocol.Vote) bool {
	if !s.host.wasDamaged || !v.Ballot.Less(s.promised) {
		return false
	}
	p := j.log.at(v.Instance).in(j.ballots.get(v.Ballot))
	return !j.onFirstStore(s) || p != nil && (p.durable|p.unread)&voter(s.host.peer.ID) != 0
}

// cast records a vote on its way to the disk. It may arrive there although its process ends first.
func (j *checker) cast(h *host, v protocol.Vote) {
	if j == nil {
		return
	}
	if p := j.log.at(v.Instance).in(j.ballots.get(v.Ballot)); p != nil {
		p.cast |= voter(h.peer.ID)
	}
}

func (j *checker) raisePromise(s *storeState, b protocol.Ballot) {
	if b.Less(s.promised) {
		j.fail(checkPromise, "rule 2: %s records ballot %s, but has promised %s", s, b, s.promised)
	}
	s.promised = b
	s.logged.promised = b
}

// stored records a durable vote.
func (j *checker) stored(s *storeState, v protocol.Vote) {
	p := j.log.at(v.Instance).in(j.ballots.get(v.Ballot))
	if p == nil || p.hash != hashOf(v.Value) {
		j.fail(checkValidity, "%s has a vote for instance %s in ballot %s with a value of %d bytes that was not proposed there", s, v.Instance, v.Ballot, len(v.Value))
	}
	if j.onFirstStore(s) {
		p.durable |= voter(s.host.peer.ID)
	}
}

// votes checks votes that an acceptor sends (phase 2b). They must be durable (rule
// 1), and not in a lower ballot than any promise that it has sent (rule 2).
func (j *checker) votes(s *storeState, m *protocol.Accepted) {
	if m.Ballot.Less(s.reported) {
		j.fail(checkPromise, "rule 2: %s reports votes in ballot %s, but has promised %s", s, m.Ballot, s.reported)
	}
	s.reported = m.Ballot
	if !j.onFirstStore(s) {
		return
	}
	u := j.ballots.get(m.Ballot)
	for _, span := range m.Spans {
		for i := span.First; i <= span.Last; i++ {
			j.vote(s, u, i)
		}
	}
}

// vote counts a vote.
func (j *checker) vote(s *storeState, u *ballotUse, i protocol.Instance) {
	x := j.log.at(i)
	p, me := x.in(u), voter(s.host.peer.ID)
	if p == nil || p.durable&me == 0 {
		j.fail(checkDurability, "rule 1: %s reports a vote on instance %s in ballot %s that is not durable", s, i, u.ballot)
	}
	if p.reported&me != 0 {
		return
	}
	p.reported |= me
	if j.members.at(i).majority(p.reported) {
		p.chosen = true
		j.choose(s, i, x, p)
	}
}
