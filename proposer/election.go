package proposer

import (
	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// A follower without a message from a leader for a random time first asks
// the acceptors whether they miss one too (PreVote). That changes no state, so a proposer
// that alone is cut off does not depose a leader that others follow. If the transport
// uses connections, the end of the leader's connection shortens the wait. Only when a
// majority grants the pre-vote does the follower take a ballot. Its round is above all
// that it has seen or used, and recorded before the Prepare may leave (rule 3). Two
// candidates can refuse each other only for a while: the one with the lower ballot stands
// by when it receives the other's Prepare or a Nack. After each Nack or timeout it waits
// twice as long, up to four election timeouts.

// DelayCandidacy sets whether this proposer waits for one more election timeout before
// it tries to lead, so that a better one can go first. It does not affect a transfer to this proposer.
func (p *Proposer) DelayCandidacy(delay bool) { p.election.delayed = delay }

// candidacyAt returns when a proposer that stands by begins its pre-vote.
func (p *Proposer) candidacyAt() protocol.Time {
	if p.election.delayed {
		return p.election.timeoutAt.Add(p.cfg.ElectionMax)
	}
	return p.election.timeoutAt
}

func (p *Proposer) tickStandby(now protocol.Time, out *protocol.Output) {
	if now < p.candidacyAt() {
		return
	}
	p.election.leader = protocol.Ballot{}
	if !p.mayLead() {
		p.election.timeoutAt = now.Add(p.electionTimeout())
		return
	}
	p.state = preVoting
	p.beginPreVote(now)
	p.sendPreVote(now, out)
}

func (p *Proposer) beginPreVote(now protocol.Time) {
	e := &p.election
	// On a slow link, the answers to a pre-vote that the leader has interrupted
	// may arrive during the next one. Acceptors only repeat the round, so any will do.
	if e.round = p.nextRound(); e.round != 0 {
		e.round = max(e.round, e.round+e.interrupted)
	}
	e.granted, e.attempts = 0, 0
	e.restartAt = now.Add(p.cfg.ElectionMin)
}

// sendPreVote asks all acceptors whether they would follow this
// proposer. It is repeated permanently, at growing intervals. That
// changes no state, and succeeds as soon as a majority is back.
func (p *Proposer) sendPreVote(now protocol.Time, out *protocol.Output) {
	e := &p.election
	if e.round == 0 {
		out.Fail(errRounds)
		return
	}
	out.Send(protocol.GroupAcceptors, &protocol.PreVote{Round: e.round})
	e.attempts++
	wait := rtt.Insist(p.cfg.RetransmitMin, p.cfg.RetransmitMax, e.attempts)
	e.resendAt = now.Add(wait + p.jitter(0, wait/4))
}

func (p *Proposer) tickPreVote(now protocol.Time, out *protocol.Output) {
	if now < p.election.resendAt {
		return
	}
	if now >= p.election.restartAt {
		attempts := p.election.attempts
		p.beginPreVote(now)
		p.election.attempts = attempts
	}
	p.sendPreVote(now, out)
}

// onPreVoteResponse counts the acceptors that grant the pre-vote, by their last answers. Only a
// majority makes a candidate, so that a proposer that alone has lost the leader does not depose it.
func (p *Proposer) onPreVoteResponse(now protocol.Time, from protocol.NodeID, m *protocol.PreVoteResponse, out *protocol.Output) {
	p.noteBallot(m.Promised)
	if p.state != preVoting || m.Round != p.election.round {
		return
	}
	if !m.Granted {
		p.election.granted &^= p.members.Add(0, from)
		return
	}
	p.election.granted = p.members.Add(p.election.granted, from)
	if p.members.Covers(p.election.granted&^p.bindings.disputed, p.applied) {
		p.becomeCandidate(now, out)
	}
}
