package learner

import "paxos/protocol"

// proposal is the state of one instance in one ballot. Votes and values are
// always recorded by the complete ballot, never by a part of it (rule 3).
type proposal struct {
	ballot   protocol.Ballot
	value    protocol.Value // valid if hasValue is set
	tally    protocol.Tally // the acceptors that have voted in this ballot
	hasValue bool           // the ballot's Accept has arrived, and its value was kept
	shared   bool           // value is the slot's decided one, which counts its size
	chosen   bool           // a majority has voted in this ballot, as tally or a CommitMark shows
}

// slot is one undelivered instance.
type slot struct {
	first   proposal   // nearly always the only one
	more    []proposal // in other ballots
	value   protocol.Value
	bytes   int  // total size of the values, shared ones counted once
	decided bool // the instance is decided, and value is the decision
}

// maxBallots is the maximum number of ballots recorded for one
// instance. Dropping one has the same effect as losing its messages.
const maxBallots = 8

// find returns the proposal of ballot b, or nil if there is none.
func (s *slot) find(b protocol.Ballot) *proposal {
	if s.first.ballot == b {
		return &s.first
	}
	for i := range s.more {
		if s.more[i].ballot == b {
			return &s.more[i]
		}
	}
	return nil
}

// proposal returns the proposal of ballot b and creates it if
// necessary. It returns nil if too many higher ballots are recorded.
func (l *Learner) proposal(s *slot, b protocol.Ballot) *proposal {
	if p := s.find(b); p != nil {
		return p
	}
	switch {
	case s.first.ballot.IsZero():
		s.first.ballot = b
		return &s.first
	case len(s.more) < maxBallots-1:
		s.more = append(s.more, proposal{ballot: b})
		return &s.more[len(s.more)-1]
	}
	p := s.weakest(b)
	if p != nil {
		if !p.shared {
			s.bytes -= len(p.value)
			l.heldBytes -= len(p.value)
		}
		*p = proposal{ballot: b}
	}
	return p
}

// weakest returns the proposal with the lowest ballot
// below b that is not known to be chosen, or nil.
func (s *slot) weakest(b protocol.Ballot) *proposal {
	var low *proposal
	consider := func(p *proposal) {
		if !p.chosen && p.ballot.Less(b) && (low == nil || p.ballot.Less(low.ballot)) {
			low = p
		}
	}
	consider(&s.first)
	for i := range s.more {
		consider(&s.more[i])
	}
	return low
}

// minSlots is the initial size of the ring of undelivered instances.
const minSlots = 256

// slot returns the slot of instance i, or nil if i is delivered or too far ahead.
func (l *Learner) slot(i protocol.Instance) *slot {
	if i-l.next >= protocol.Instance(l.cfg.MaxAhead) { // wraps to a huge number if i is below next
		return nil
	}
	l.top = max(l.top, i)
	l.open.Cover(l.next, i, minSlots)
	return l.open.At(i)
}
