package admission

import (
	"cmp"
	"slices"

	"paxos/protocol"
)

// answers gathers the answers to clients until the end of a batch of events.
type answers struct {
	acks    []protocol.Ack
	expired []protocol.SessionID
}

// Applied handles the effects of an applied instance: it answers
// clients and updates cursors. Without effects (after a catch-up),
// all cursors become invalid. proposed is the last proposed instance.
func (a *Admission) Applied(e *protocol.Effects, proposed protocol.Instance, out *protocol.Output) {
	if e == nil {
		for id := range a.sessions {
			a.stats.Unordered++
			a.resync(id, proposed)
		}
		clear(a.opens)
		return
	}
	for _, o := range e.Opened {
		delete(a.opens, o.Nonce)
		// A command may overtake the opening of its session here. Its check says nothing about a later expiry.
		if s := a.sessions[o.Session]; s != nil {
			s.checking = false
			if last, known := a.state.Session(o.Session); known && s.barrier == 0 {
				if s.next = max(s.next, last+1); s.probed {
					s.next = max(s.next, 2)
				}
				a.admitEarly(s)
			}
		}
	}
	for _, s := range e.Skipped {
		a.stats.Unordered++
		a.resync(s.Session, proposed)
	}
	for _, id := range e.Expired {
		a.forget(id)
	}
	if !a.NoAnswers {
		a.answers.add(e, out)
	}
}

// add answers the requests to open a session at once, and gathers the other answers.
func (a *answers) add(e *protocol.Effects, out *protocol.Output) {
	for _, o := range e.Opened {
		out.Send(protocol.GroupClients, &protocol.Opened{Nonce: o.Nonce, Session: o.Session})
	}
	a.acks, a.expired = append(a.acks, e.Advanced...), append(a.expired, e.Expired...)
}

// SendAnswers sends the gathered answers in as few messages as the size of a datagram allows, and
// for each session only its highest ack.
func (m *Admission) SendAnswers(out *protocol.Output) {
	a := &m.answers
	if len(a.acks) > 0 {
		const ackSize = 20 // two uvarints, at most
		all := slices.Clone(compactAcks(a.acks))
		for part := range slices.Chunk(all, max(m.valueBytes/ackSize, 1)) {
			out.Send(protocol.GroupClients, &protocol.Acks{Acks: part})
		}
		a.acks = a.acks[:0]
	}
	slices.Sort(a.expired)
	for _, id := range slices.Compact(a.expired) {
		out.Send(protocol.GroupClients, &protocol.Expired{Session: id})
	}
	a.expired = a.expired[:0]
}

// compactAcks sorts acks by session and keeps only the highest one of each.
func compactAcks(acks []protocol.Ack) []protocol.Ack {
	if len(acks) == 1 {
		return acks
	}
	slices.SortFunc(acks, func(a, b protocol.Ack) int {
		return cmp.Or(cmp.Compare(a.Session, b.Session), -cmp.Compare(a.Through, b.Through))
	})
	return slices.CompactFunc(acks, func(a, b protocol.Ack) bool { return a.Session == b.Session })
}
