package proposer

import (
	"paxos/internal/base/rtt"
	"paxos/protocol"
)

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
	wait := rtt.Insist(p.cfg.retransmitMin, p.cfg.retransmitMax, e.attempts)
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
