package proposer

import (
	"math"
	"slices"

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
	if now >= p.lead.heldUntil {
		p.lead.heldUntil = 0 // the next Flush proposes the value
	}
	p.confirmReads(now, out)
	if at, due := p.lead.markDue(); due && now >= at {
		p.sendHeartbeat(now, out)
	}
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
		if now.Sub(p.lead.acceptors[index].heardAt) < p.silenceTimeout() {
			t = p.members.Add(t, id)
		}
	}
	return t
}

// hearBacklog counts a Promise, or a list server's Submit, as an answer, which may be queued behind it. A new
// leader gets many of both, and its successor would get them again.
func (p *Proposer) hearBacklog(now protocol.Time, from protocol.NodeID) {
	l := &p.lead
	if index := p.members.All().Index(from); p.state >= catchingUp && index >= 0 && now.Sub(l.beganAt) < p.cfg.stallTimeout {
		l.acceptors[index].heardAt = now
	}
}

// stalled reports whether nothing was decided for too long despite pending work.
// Acceptors may continue to answer heartbeats while their disks are blocked.
func (p *Proposer) stalled(now protocol.Time) bool {
	busy := p.state == catchingUp || p.lead.first < p.lead.next || p.applied < p.lead.first-1
	return busy && now.Sub(p.lead.progressAt) >= p.lead.stallTimeout()
}

// tickHeartbeat sends the periodic heartbeat. Heartbeats for reads
// do not postpone it, or the checks that a leader makes with it.
func (p *Proposer) tickHeartbeat(now protocol.Time, out *protocol.Output) {
	p.lead.heartbeatAt = now.Add(p.cfg.Heartbeat)
	p.updateSpace(now)
	if r := &p.lead.reads; len(r.inFlight) == 0 && r.tries > 0 {
		r.renew() // a separate round, for the probe
	}
	p.sendHeartbeat(now, out)
}

// onHeartbeatAck records that an acceptor follows, how much it can receive
// at once, how far it has applied, and whether its disk is nearly full.
func (p *Proposer) onHeartbeatAck(now protocol.Time, from protocol.NodeID, m *protocol.HeartbeatAck, out *protocol.Output) {
	if p.state != catchingUp && p.state != leading || m.Ballot != p.ballot {
		return
	}
	a := &p.lead.acceptors[p.members.All().Index(from)]
	a.heardAt, a.applied, a.appliedAt = now, m.Applied, max(now, 1)
	if m.Round <= p.lead.reads.round { // a round that has not begun must confirm no read
		a.round = max(a.round, m.Round)
	}
	a.window = int(min(m.Window, math.MaxInt32))
	a.trim = max(a.trim, m.Trim)
	a.low = m.Low
	p.lead.findLimit()
	p.updateSpace(now)
	p.onProbeAnswer(now, from, m.Round)
	p.onConfirm(out)
	if p.lead.space != spaceEnough { // what is in a checkpoint needs no votes on nearly full disks
		p.onTrimmed(now, m.Trim)
	}
}

// onProbeAnswer counts an answer to a heartbeat.
func (p *Proposer) onProbeAnswer(now protocol.Time, from protocol.NodeID, round uint64) {
	l := &p.lead
	n := slices.IndexFunc(l.probes, func(x rttProbe) bool { return x.round == round })
	if n < 0 {
		return
	}
	probe := &l.probes[n]
	if probe.heard = p.members.Add(probe.heard, from); !p.coversNext(probe.heard) {
		return
	}
	if n > 0 {
		l.timer.Missed()
	}
	l.latency.heartbeat = now.Sub(probe.sentAt)
	l.probed(now, probe.sentAt)
	l.probes = slices.Delete(l.probes, 0, n+1)
}

// onPing answers the Ping of a client.
func (p *Proposer) onPing(from protocol.Peer, m *protocol.Ping, out *protocol.Output) {
	if m.Answer || m.Target != (protocol.Peer{}) || p.state < catchingUp {
		return
	}
	answer := &protocol.Ping{Token: m.Token, At: m.At, Answer: true}
	if p.lead.timer.Congested() {
		answer.Onward = p.lead.latency.heartbeat
	}
	out.SendTo(from, answer)
}

// acceptorsStalled reports whether no acceptor has made progress for stallTimeout, although
// they answer heartbeats and all of them lack decisions that the leader has.
func (p *Proposer) acceptorsStalled(now protocol.Time) bool {
	t := &p.lead.progress
	best, any := p.lead.latestApplied(now)
	if p.state != leading || !any || best != t.best || best >= p.lead.first-1 {
		t.best, t.movedAt = best, now
	}
	return now.Sub(t.movedAt) >= p.lead.stallTimeout()
}

// Follower is an acceptor as its last answer to a heartbeat describes it.
type Follower struct {
	ID      protocol.NodeID
	Applied protocol.Instance // the last instance that its process has applied
	Low     bool              // its disk is nearly full
}

// Unheard returns how many voters have not answered since the given time. This proposer must lead.
func (p *Proposer) Unheard(since protocol.Time) (n int) {
	for index := range p.members.All().Members() {
		if p.lead.acceptors[index].heardAt < since {
			n++
		}
	}
	return n
}

// Followers returns the acceptors that have answered a heartbeat of this leadership, including
// the leader's own. It returns nil if this proposer does not lead.
func (p *Proposer) Followers() (all []Follower) {
	if p.state != leading {
		return nil
	}
	for index, id := range p.members.All().Members() {
		if a := &p.lead.acceptors[index]; a.appliedAt != 0 {
			all = append(all, Follower{ID: id, Applied: a.applied, Low: a.low})
		}
	}
	return all
}
