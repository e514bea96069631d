package proposer

import "paxos/protocol"

// TransferLeadership transfers the leadership to another proposer, which becomes a
// candidate at once, or to any other one if to is 0. It does nothing, and returns
// false, if this proposer neither leads nor catches up to do so, or if to is itself.
//
// Only liveness depends on it. Instances in flight are recovered by the
// successor's phase 1, as after a crash of the leader. If the successor does not
// receive the message, a follower becomes a candidate after the usual timeout.
func (p *Proposer) TransferLeadership(now protocol.Time, to protocol.NodeID, out *protocol.Output) bool {
	if p.state != catchingUp && p.state != leading || to == p.cfg.Self.ID {
		return false
	}
	if _, due := p.lead.markDue(); due { // otherwise the followers learn the end of a burst only from a successor
		p.sendHeartbeat(now, out)
	}
	out.Send(protocol.GroupAcceptors, &protocol.TransferLeadership{Ballot: p.ballot, Target: to})
	p.stats.Transfers++
	p.deposed(now)
	return true
}

// onTransfer handles the message that the owner of a ballot transfers its leadership. The
// target becomes a candidate at once, without a pre-vote, because the acceptors have
// received the message as well and now miss a leader. Trying a new ballot is always safe
// (rule 3), so a transfer that is forged, late or repeated can disturb, but nothing more.
// It has no effect if its ballot is older than any seen since, or was transferred before.
func (p *Proposer) onTransfer(now protocol.Time, from protocol.NodeID, m *protocol.TransferLeadership, out *protocol.Output) {
	if m.Ballot == p.ballot && from != p.cfg.Self.ID {
		// This is a request to the leader, which contains the leader's ballot.
		p.TransferLeadership(now, m.Target, out)
		return
	}
	e := &p.election
	stale := m.Ballot.Less(p.highest) || !e.transferred.Less(m.Ballot)
	if stale || from != m.Ballot.Proposer || p.isOwn(m.Ballot) || p.outranks(m.Ballot) {
		return
	}
	p.noteBallot(m.Ballot)
	e.leader, e.transferred, e.failures = protocol.Ballot{}, m.Ballot, 0
	switch m.Target {
	case p.cfg.Self.ID:
		p.runForLeader(now, out)
	case 0:
		p.standBy(now, p.jitter(0, p.cfg.startupMax))
	default:
		if p.state != standby {
			p.standBy(now, p.electionTimeout())
		}
	}
}

// onClaim hands over to a proposer with a higher priority. The leader compares, because it knows both
// priorities. So a transfer never leads back to a lower one, whatever the other proposers' settings are.
func (p *Proposer) onClaim(now protocol.Time, from protocol.NodeID, m *protocol.ClaimLeadership, out *protocol.Output) {
	if m.Ballot == p.ballot && m.Priority > p.cfg.Priority {
		p.TransferLeadership(now, from, out)
	}
}

// LeaderBallot returns the ballot that this proposer follows,
// or its own while it leads, or zero if it knows none.
func (p *Proposer) LeaderBallot() protocol.Ballot {
	if p.state == leading || p.state == catchingUp {
		return p.ballot
	}
	return p.election.leader
}
