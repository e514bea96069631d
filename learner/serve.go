package learner

import "paxos/protocol"

// decidedHead is the size of a Decided without its decisions, in bytes.
const decidedHead = 8 + 5

// serve answers an Ask with pages of the decisions known to this learner.
// On a network that only has groups, other
// learners that miss them benefit too. Only decided values are sent.
func (l *Learner) serve(from protocol.Sender, m *protocol.Ask, out *protocol.Output) {
	if m.Target != l.cfg.Self.Peer {
		return
	}
	if t := l.Forgot(m); t != nil {
		out.SendTo(from.Peer, t)
		return
	}
	var decisions []protocol.Decision
	if l.canAnswer(m) { // a newcomer may ask a witness
		decisions = l.decisions(m.Span)
	}
	for _, page := range Pages(decisions, l.next-1, l.cfg.PageBytes) {
		out.SendTo(from.Peer, page)
		l.stats.Answered++
	}
	if n := len(decisions); l.cfg.Reliable && (n == 0 || decisions[n-1].Instance < m.Span.Last) {
		out.SendTo(from.Peer, &protocol.Decided{}) // the peer would wait for the rest
	}
}

// canAnswer reports whether m is for this learner, and it keeps decisions for others.
func (l *Learner) canAnswer(m *protocol.Ask) bool {
	return m.Target == l.cfg.Self.Peer && l.recent.limit > 0
}

// Forgot returns the answer to an Ask for decisions that are no longer in memory, and nil for
// any other Ask. The log may still have them.
func (l *Learner) Forgot(m *protocol.Ask) *protocol.Trimmed {
	if !l.canAnswer(m) || m.Span.First >= l.recent.first {
		return nil
	}
	return &protocol.Trimmed{Trim: l.recent.first - 1, Applied: l.next - 1}
}

// decisions returns the known decisions of a span, up to ReplyBytes but at least one.
func (l *Learner) decisions(span protocol.Span) (known []protocol.Decision) {
	left := l.cfg.ReplyBytes
	for i := span.First; i <= min(span.Last, max(l.next-1, l.top)); i++ {
		v, ok := l.known(i)
		if !ok {
			continue
		}
		if left -= protocol.DecisionOverhead + len(v); left < 0 && len(known) > 0 {
			break
		}
		known = append(known, protocol.Decision{Instance: i, Value: v})
	}
	return known
}

// Pages splits decisions into messages with bodies of at most pageBytes, but at least one
// decision each. Applied is the sender's highest applied instance.
func Pages(decisions []protocol.Decision, applied protocol.Instance, pageBytes int) (pages []*protocol.Decided) {
	size := 0
	for _, d := range decisions {
		more := protocol.DecisionOverhead + len(d.Value)
		if len(pages) == 0 || size+more > pageBytes {
			pages = append(pages, &protocol.Decided{Applied: applied})
			size = decidedHead
		}
		size += more
		last := pages[len(pages)-1]
		last.Decisions = append(last.Decisions, d)
	}
	return pages
}

// known returns the decided value of an instance, delivered or not.
func (l *Learner) known(i protocol.Instance) (protocol.Value, bool) {
	if i < l.next {
		return l.recent.get(i)
	}
	if i > l.top {
		return nil, false
	}
	s := l.open.At(i)
	return s.value, s.decided
}
