package proposer

import (
	"slices"
	"time"

	"paxos/protocol"
)

// tickLeader sends what a leader must send now, and steps down if it no longer leads in effect.
func (p *Proposer) tickLeader(now protocol.Time, out *protocol.Output) {
	if now >= p.lead.heartbeatAt {
		if !p.quorumActive(now) || p.stalled(now) || p.acceptorsStalled(now) {
			p.failed(now)
			return
		}
		p.tickHeartbeat(now, out)
	}
	p.confirmReads(now, out)
	if p.lead.retransmitAt != 0 && now >= p.lead.retransmitAt {
		p.retransmit(now, out)
	}
}

// quorumActive reports whether a majority of the distinct acceptors
// that vote on the next instances has answered in this ballot
// recently. A leader without one must not keep others from trying.
func (p *Proposer) quorumActive(now protocol.Time) bool { return p.coversNext(p.heard(now)) }

// heard returns the acceptors that have answered in this ballot recently.
func (p *Proposer) heard(now protocol.Time) (t protocol.Tally) {
	for index, id := range p.members.All().Members() {
		if now.Sub(p.lead.acceptors[index].heardAt) < p.cfg.ElectionMax {
			t = p.members.Add(t, id)
		}
	}
	return t
}

// resumed moves the times from which silence and stalls are counted by d. Each is moved once until
// it is set again, so that a leader that is cut off steps down, however often it is delayed.
func (l *leadership) resumed(now protocol.Time, d time.Duration) {
	for index := range l.acceptors {
		shiftTime(&l.acceptors[index].heardAt, &l.acceptors[index].creditedAt, now, d)
	}
	shiftTime(&l.progressAt, &l.resumedTimes.progressAt, now, d)
	shiftTime(&l.progress.movedAt, &l.resumedTimes.movedAt, now, d)
}

func shiftTime(at, credited *protocol.Time, now protocol.Time, d time.Duration) {
	if *at != *credited {
		*at = min(at.Add(d), now)
		*credited = *at
	}
}

// coversNext reports whether t contains a majority of all
// configurations that may vote on the next instances.
func (p *Proposer) coversNext(t protocol.Tally) bool {
	return p.members.Covers(t, max(p.lead.next, p.lead.votes.trim+1)-1)
}

// stalled reports whether nothing was decided for too long despite pending work.
// Acceptors may continue to answer heartbeats while their disks are blocked.
func (p *Proposer) stalled(now protocol.Time) bool {
	busy := p.state == catchingUp || p.lead.first < p.lead.next || p.applied < p.lead.first-1
	return busy && now.Sub(p.lead.progressAt) >= p.cfg.StallTimeout
}

// tickHeartbeat sends the periodic heartbeat. Heartbeats for reads
// do not postpone it, or the checks that a leader makes with it.
func (p *Proposer) tickHeartbeat(now protocol.Time, out *protocol.Output) {
	p.lead.heartbeatAt = now.Add(p.cfg.Heartbeat)
	p.lead.updateFull(now)
	if r := &p.lead.reads; len(r.inFlight) == 0 && r.tries > 0 {
		r.renew() // a separate round, for the probe
	}
	p.sendHeartbeat(now, out)
}

// sendHeartbeat reports what is decided, so that learners detect a missing
// end of the log, not only gaps. It also serves the reads in flight.
func (p *Proposer) sendHeartbeat(now protocol.Time, out *protocol.Output) {
	l := &p.lead
	l.reads.tries++
	l.startProbe(now, l.reads.tries == 1)
	l.reads.resendAt = now.Add(l.timeout(p.cfg, l.reads.tries))
	out.Send(protocol.GroupAcceptors, &protocol.Heartbeat{
		Ballot: l.ballot, Decided: p.decided(), Round: l.reads.round, Full: l.full, Mark: l.mark(), Pins: p.bindings.table.List(),
	})
}

// onHeartbeatAck records that an acceptor follows, how much it can receive
// at once, how far it has applied, and whether its disk is nearly full.
func (p *Proposer) onHeartbeatAck(now protocol.Time, from protocol.NodeID, m *protocol.HeartbeatAck, out *protocol.Output) {
	if p.state != catchingUp && p.state != leading || m.Ballot != p.ballot {
		return
	}
	a := &p.lead.acceptors[p.members.All().Index(from)]
	a.heardAt, a.window, a.applied, a.appliedAt, a.round = now, int(m.Window), m.Applied, max(now, 1), m.Round
	a.trim = max(a.trim, m.Trim)
	a.lowAt = 0
	if m.Low {
		a.lowAt = max(now, 1)
	}
	p.lead.findLimit()
	p.lead.updateFull(now)
	p.onProbeAnswer(now, from, m.Round)
	p.onConfirm(from, m.Round, out)
}

// updateFull determines whether any acceptor that has answered recently has a nearly
// full disk. No commands are admitted then. Commands that were admitted before
// continue, because they are few, and so does everything that needs no new command.
func (l *leadership) updateFull(now protocol.Time) {
	l.full = slices.ContainsFunc(l.acceptors, func(a acceptorState) bool {
		return a.lowAt != 0 && now.Sub(a.lowAt) < l.cfg.ElectionMax
	})
}
