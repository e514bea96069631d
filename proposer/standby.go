package proposer

import (
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// standBy ends any candidacy or leadership, and waits before the next candidacy.
func (p *Proposer) standBy(now protocol.Time, wait time.Duration) {
	p.election.timeoutAt = now.Add(wait)
	if p.state == leading || p.state == catchingUp {
		p.stats.StepDowns++
		p.lead.clear()
		p.admit.Clear()
	}
	p.state = standby
	p.phase1 = phase1{}
}

// electionTimeout returns how long a follower waits for a leader. It
// is random, so that two followers rarely become candidates at once.
func (p *Proposer) electionTimeout() time.Duration {
	return p.jitter(p.cfg.ElectionMin, p.cfg.ElectionMax)
}

// failed ends an unsuccessful candidacy or leadership. Each further one waits twice as
// long, up to four election timeouts, from a range twice as wide, so that two candidates do not compete for long.
func (p *Proposer) failed(now protocol.Time) {
	timeout := p.electionTimeout()
	wait := rtt.BackOff(timeout, 4*timeout, p.election.failures)
	p.election.failures++
	p.election.leader = protocol.Ballot{}
	p.standBy(now, wait)
}

// deposed ends a leadership that a higher ballot has superseded.
func (p *Proposer) deposed(now protocol.Time) {
	p.election.leader = protocol.Ballot{}
	p.standBy(now, p.electionTimeout())
}

// noteBallot records the highest ballot of any other proposer.
func (p *Proposer) noteBallot(b protocol.Ballot) {
	if p.highest.Less(b) && !p.isOwn(b) {
		p.highest = b
	}
}

// outranks reports whether this proposer's ballot is in use and above b.
func (p *Proposer) outranks(b protocol.Ballot) bool { return p.state >= preparing && b.Less(p.ballot) }

// hearLeader handles the ballot of a Heartbeat or an Accept. Phase 1 of that
// ballot is complete, so its proposer leads unless a higher ballot was seen.
func (p *Proposer) hearLeader(now protocol.Time, b protocol.Ballot) {
	if p.isOwn(b) || b.Less(p.highest) {
		return
	}
	p.noteBallot(b)
	// The message of a leader may arrive after the news that it transferred its leadership.
	if p.outranks(b) || !p.election.transferred.Less(b) {
		return
	}
	p.election.leader, p.election.failures, p.election.resumed = b, 0, false
	p.election.hungUp = false
	if p.state == preVoting {
		p.election.interrupted++
	}
	p.election.contest.won(now)
	p.founded = true
	p.standBy(now, p.electionTimeout()+p.leaderGrace())
}

// Disconnected reports that the connection from a peer has ended. A follower
// of that peer then waits one to two heartbeats instead of a full timeout. A
// live leader reconnects at once, and its next heartbeat arrives by then. If
// it cannot reconnect, the acceptors that still follow it refuse the pre-vote.
func (p *Proposer) Disconnected(now protocol.Time, id protocol.NodeID) {
	if p.state != standby || p.election.leader.Proposer != id {
		return
	}
	p.election.hungUp = true
	soon := now.Add(p.jitter(p.cfg.Heartbeat, 2*p.cfg.Heartbeat))
	p.election.timeoutAt = min(p.election.timeoutAt, soon)
}

// Resumed reports that this process did not run for d until now: it was stopped, its machine
// was suspended, or its disk blocked it. Silence during that time proves nothing. A follower
// gives its leader at least half an election timeout more, once, because whatever stopped
// this process often stops the leader's shortly after. A leader does not count the time.
func (p *Proposer) Resumed(now protocol.Time, d time.Duration) {
	switch e := &p.election; {
	case p.state == standby && !e.leader.IsZero() && !e.resumed:
		e.resumed = true
		more := p.jitter(max(p.cfg.ElectionMin/2, 2*p.cfg.Heartbeat), max(p.cfg.ElectionMin, 3*p.cfg.Heartbeat))
		e.timeoutAt = max(e.timeoutAt, now.Add(more+p.leaderGrace()))
	case p.state >= catchingUp:
		p.lead.resumed(now, d)
	}
}

// hearCandidate handles the ballot of a Prepare. A candidate with a lower
// ballot stands by. A leader continues until an acceptor refuses its ballot.
func (p *Proposer) hearCandidate(now protocol.Time, b protocol.Ballot) {
	if p.state == preparing && b == p.ballot {
		// A list server receives its own Prepare once the round is durable. Repetitions need not wait for
		// the disk, which is busy with the own promise: the acceptors would miss the candidate meanwhile.
		p.phase1.roundDurable = true
	}
	if p.isOwn(b) || !p.highest.Less(b) {
		return
	}
	p.noteBallot(b)
	p.election.contest.candidacy(now)
	if p.state <= preparing && !p.outranks(b) {
		p.standBy(now, p.electionTimeout())
	}
}

// onNack handles the refusal of an acceptor that has promised a higher ballot. The acceptor
// will not accept this proposer's ballot again, and the other proposer is about to lead.
func (p *Proposer) onNack(now protocol.Time, m *protocol.Nack) {
	p.noteBallot(m.Promised)
	if m.Ballot != p.ballot || !p.ballot.Less(m.Promised) {
		return
	}
	switch p.state {
	case preparing:
		p.failed(now)
	case catchingUp, leading:
		p.deposed(now)
	}
}
