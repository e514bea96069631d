package learner

import (
	"bytes"
	"fmt"

	"paxos/protocol"
)

// accept handles an Accept. Its value is only proposed
// in this ballot; its Mark concerns other instances.
func (l *Learner) accept(m *protocol.Accept) {
	l.highestSeen = max(l.highestSeen, m.Instance)
	if s := l.slot(m.Instance); s != nil {
		if p := l.proposal(s, m.Ballot); p != nil {
			l.recordValue(m, s, p)
		}
	} else if m.Instance > l.next {
		l.stats.Dropped++
	}
	l.mark(m.Mark)
}

// recordValue records the value of a proposal.
func (l *Learner) recordValue(m *protocol.Accept, s *slot, p *proposal) {
	knownFromRepair := !p.hasValue && s.decided && bytes.Equal(s.value, m.Value)
	switch {
	case knownFromRepair: // store it once
		p.value = s.value
		p.hasValue = true
		p.shared = true
	case !p.hasValue:
		if !l.reserve(m.Instance, s, len(m.Value)) {
			return
		}
		p.value = m.Value
		p.hasValue = true
		if p.chosen { // the votes or the mark have overtaken the Accept
			l.recordDecision(m.Instance, s, m.Value)
		}
	case bytes.Equal(p.value, m.Value): // a retransmission
	case p.chosen:
		panicTwoValues(m.Instance, p.value, m.Value)
	default:
		l.stats.Conflicts++
	}
}

// reserve reserves space for a value of n bytes. The next
// instance always gets space, because all others wait for it.
func (l *Learner) reserve(i protocol.Instance, s *slot, n int) bool {
	if l.heldBytes+n > l.cfg.MaxHeldBytes && i != l.next {
		l.stats.Dropped++
		return false
	}
	l.heldBytes += n
	s.bytes += n
	return true
}

// accepted learns as in section 2.3 of the paper: a value is chosen when a majority of its instance's voters
// (rule 13) has voted for it in one ballot. An acceptor counts once, however often it repeats its vote (rule 4).
func (l *Learner) accepted(from protocol.Sender, m *protocol.Accepted, out *protocol.Output) {
	if !l.verifyVoter(from, out) {
		return
	}
	voter := l.members.Add(0, from.ID)
	for _, span := range m.Spans {
		l.highestSeen = max(l.highestSeen, span.Last)
		if span.Last > l.horizon { // rule 13: who votes there is not known yet
			l.stats.Unknown++
		}
		for i := max(span.First, l.next); i <= min(span.Last, l.horizon); i++ {
			s := l.slot(i)
			if s == nil {
				break // too far ahead
			}
			// Each ballot has its own tally. Votes in different ballots never add up, even for the same value.
			if p := l.proposal(s, m.Ballot); p != nil && !p.chosen {
				p.tally |= voter
				if l.members.Decides(p.tally, i) {
					l.choose(i, s, p)
				}
			}
		}
	}
}

// mark processes the new part of a CommitMark. Marks repeat themselves and
// may cover a leader's entire term, so instances that the last one
// covered, that are delivered, or that are too far ahead are skipped.
func (l *Learner) mark(m protocol.CommitMark) {
	if m.IsZero() {
		return
	}
	l.watermark = max(l.watermark, m.Last)
	first, last := max(m.First, l.next), min(m.Last, l.next+protocol.Instance(l.cfg.MaxAhead)-1)
	done := &l.marked
	joins := done.Ballot == m.Ballot && done.First <= first && first <= done.Last+1
	if joins {
		first = done.Last + 1
	}
	if first > last {
		return
	}
	for i := first; i <= last; i++ {
		s := l.slot(i)
		if p := l.proposal(s, m.Ballot); p != nil && !p.chosen {
			l.choose(i, s, p)
		}
	}
	if joins {
		done.Last = last
	} else {
		*done = protocol.CommitMark{Ballot: m.Ballot, Span: protocol.Span{First: first, Last: last}}
	}
}

// decided handles a Decided message.
func (l *Learner) decided(m *protocol.Decided, out *protocol.Output) {
	l.watermark = max(l.watermark, m.Applied)
	for _, d := range m.Decisions {
		l.watermark = max(l.watermark, d.Instance)
		if v, ok := l.recent.get(d.Instance); ok && !bytes.Equal(v, d.Value) {
			panicTwoValues(d.Instance, v, d.Value)
		}
		s := l.slot(d.Instance)
		if s == nil {
			continue // delivered, or too far ahead
		}
		if s.decided || l.reserve(d.Instance, s, len(d.Value)) {
			l.recordDecision(d.Instance, s, d.Value)
		}
		l.deliver(out) // frees space for the rest of the message
	}
}

// choose records that the value of one ballot is chosen.
func (l *Learner) choose(i protocol.Instance, s *slot, p *proposal) {
	p.chosen = true
	l.watermark = max(l.watermark, i)
	if p.hasValue { // otherwise a late Accept or a peer supplies the value
		l.recordDecision(i, s, p.value)
	}
}

// recordDecision records the value of a chosen instance, for which space is already
// reserved. All sources must supply the same value; the first one is kept.
func (l *Learner) recordDecision(i protocol.Instance, s *slot, v protocol.Value) {
	if s.decided && !bytes.Equal(s.value, v) {
		panicTwoValues(i, s.value, v)
	}
	if !s.decided {
		s.decided = true
		s.value = v
	}
}

// panicTwoValues stops a process whose cluster has decided two values for one instance.
func panicTwoValues(i protocol.Instance, a, b protocol.Value) {
	panic(fmt.Sprintf("learner: agreement is broken: instance %d is decided as %d bytes %.32x and as %d bytes %.32x",
		i, len(a), []byte(a), len(b), []byte(b)))
}
