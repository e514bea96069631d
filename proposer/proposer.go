package proposer

import (
	"math/rand/v2"

	"paxos/proposer/internal/admission"
	"paxos/protocol"
)

// New returns a proposer that stands by. Its first Tick is due at once.
func New(cfg Config, restored Restored, sessions Sessions) *Proposer {
	cfg = cfg.withDefaults()
	p := &Proposer{
		cfg:      cfg,
		rng:      rand.New(rand.NewPCG(cfg.Seed, uint64(cfg.Self.ID))),
		applied:  restored.Applied,
		pageWait: cfg.leastPageWait(),
		round:    restored.Round,
		bindings: newBindings(cfg, restored),
		members:  protocol.Unchanging(cfg.Quorum),
		lead:     newLeadership(cfg),
		admit:    admission.New(cfg.ValueBytes, cfg.QueueBytes, sessions),
	}
	p.admit.NoAnswers = cfg.NoAnswers
	p.admit.ForServers = cfg.Self.Role == protocol.RoleServer
	return p
}

// Step handles a message. It ignores messages that are not for a proposer. It keeps
// references to the bytes of m, so the caller must never reuse the buffer that m was decoded from.
func (p *Proposer) Step(now protocol.Time, from protocol.Sender, m protocol.Message, out *protocol.Output) {
	p.start(now)
	p.interruptBurst(from.Peer, m)
	switch m := m.(type) {
	case *protocol.Submit:
		if p.cfg.Reliable {
			p.hearBacklog(now, from.ID)
		}
		p.onSubmit(m.Run)
	case *protocol.Open:
		p.onOpen(m.Nonce)
	case *protocol.Heartbeat:
		p.hearLeader(now, m.Ballot)
	case *protocol.Accept:
		p.hearLeader(now, m.Ballot)
	case *protocol.Prepare:
		p.hearCandidate(now, m.Ballot)
	case *protocol.Ping:
		p.onPing(from.Peer, m, out)
	case *protocol.Read:
		p.onRead(from.Peer, m.ID)
	case *protocol.Reconfigure:
		p.onReconfigure(&m.Change)
	case *protocol.Retain:
		p.onRetain(m)
	case *protocol.TransferLeadership:
		p.onTransfer(now, from.ID, m, out)
	case *protocol.ClaimLeadership:
		p.onClaim(now, from.ID, m, out)
	default:
		p.stepAcceptor(now, from, m, out)
	}
}

// stepAcceptor handles the messages that only acceptors send. They count only
// if they come from the store to which the acceptor is bound (rule 10).
func (p *Proposer) stepAcceptor(now protocol.Time, from protocol.Sender, m protocol.Message, out *protocol.Output) {
	switch m.(type) {
	case *protocol.Accepted, *protocol.HeartbeatAck, *protocol.Promise, *protocol.PreVoteResponse, *protocol.Nack, *protocol.Trimmed:
	default:
		return
	}
	// An acceptor that does not vote yet can recover only under a ballot above its promise, too (rule 14).
	if nack, ok := m.(*protocol.Nack); ok && !p.members.All().Contains(from.ID) {
		p.onNack(now, nack)
		return
	}
	if elected := p.state >= catchingUp; !p.bindings.check(now, elected, from, out) {
		return
	}
	switch m := m.(type) {
	case *protocol.Accepted:
		p.onAccepted(now, from.ID, m)
	case *protocol.HeartbeatAck:
		p.onHeartbeatAck(now, from.ID, m, out)
	case *protocol.Promise:
		p.hearBacklog(now, from.ID)
		p.onPromise(now, from.ID, m, out)
	case *protocol.PreVoteResponse:
		p.onPreVoteResponse(now, from.ID, m, out)
	case *protocol.Nack:
		p.onNack(now, m)
	case *protocol.Trimmed:
		p.onTrimmed(now, m.Trim)
	}
}

// Applied reports that this process's list has reached instance i. That is the
// next one, with its effects, or any later one after a catch-up, without effects.
func (p *Proposer) Applied(now protocol.Time, i protocol.Instance, e *protocol.Effects, out *protocol.Output) {
	p.start(now)
	if i <= p.applied {
		return
	}
	if e != nil && i != p.applied+1 {
		panic("proposer: instance " + i.String() + " applied after " + p.applied.String() + ": not in order")
	}
	p.applied = i
	switch p.state {
	case catchingUp:
		p.tryLead(now, out)
	case leading:
		if p.stillLeads(now, i) {
			p.admit.Applied(e, p.lead.next-1, out)
			p.answerReads(out)
		}
	}
}

// Flush ends a batch of events: it packs and proposes admitted
// commands, as far as the windows allow, and acknowledges applied ones.
func (p *Proposer) Flush(now protocol.Time, out *protocol.Output) {
	if needsPages := p.state == preparing && p.phase1.more != 0; needsPages {
		p.requestPages(out)
	}
	if p.state != leading || p.reelectForNewVoters(now, out) {
		return
	}
	p.lead.waitForSlowest(now)
	// The instances that phase 1 has found come first. The leader is free to choose only above them (rule 5).
	p.proposeRecovered(now, out)
	if p.admitting() {
		p.admit.AdmitKept(p.applied, p.lead.full())
	}
	p.proposeRetains(now, out)
	p.proposeQueued(now, out)
	p.proposeChanges(now, out)
	p.confirmReads(now, out)
	p.completeOwnReads()
	p.admit.SendAnswers(out)
}

// Tick handles everything that is due at now.
func (p *Proposer) Tick(now protocol.Time, out *protocol.Output) {
	p.start(now)
	switch p.state {
	case standby:
		p.tickStandby(now, out)
	case preVoting:
		p.tickPreVote(now, out)
	case preparing:
		p.tickPhase1(now, out)
	case catchingUp, leading:
		p.tickLeader(now, out)
	}
}

// Deadline returns when the next Tick is due. There always is one.
func (p *Proposer) Deadline() (protocol.Time, bool) {
	if !p.started {
		return 0, true
	}
	switch p.state {
	case standby:
		return p.candidacyAt(), true
	case preVoting:
		return p.election.resendAt, true
	case preparing:
		return min(p.phase1.resendAt, p.phase1.timeoutAt), true
	}
	at := p.lead.heartbeatAt
	if p.lead.retransmitAt != 0 {
		at = min(at, p.lead.retransmitAt)
	}
	if p.lead.heldUntil != 0 {
		at = min(at, p.lead.heldUntil)
	}
	if readsAt, due := p.lead.reads.due(p.lead.pace()); due {
		at = min(at, readsAt)
	}
	if markAt, due := p.lead.markDue(); due {
		at = min(at, markAt)
	}
	return at, true
}

// Leading reports whether the proposer is in phase 2.
func (p *Proposer) Leading() bool { return p.state == leading }

// Ballot returns the ballot of the proposer's last candidacy, or zero before the first one.
func (p *Proposer) Ballot() protocol.Ballot { return p.ballot }

// Leader returns the leader that this proposer knows: itself,
// or the one that it follows. It returns 0 while there is none.
func (p *Proposer) Leader() protocol.NodeID {
	switch p.state {
	case leading, catchingUp:
		return p.cfg.Self.ID
	case standby:
		return p.election.leader.Proposer
	}
	return 0
}

// Reported returns the last instance with a vote in the promises that elected this
// proposer, or 0 if it is not elected. No instance above both this one and their
// highest trim point was decided below its ballot, because the acceptors of a
// decision and those of the promises have one in common.
func (p *Proposer) Reported() protocol.Instance {
	if p.state < catchingUp {
		return 0
	}
	return p.lead.votes.last
}

// Stats returns the current counters and values.
func (p *Proposer) Stats() Stats {
	s := p.stats
	a := p.admit.Stats()
	s.Dropped, s.TooLong, s.Refused, s.Queued = a.Dropped, a.TooLong+p.tooLong, a.Refused, a.Queued
	s.Mismatches, s.Disputed = p.bindings.mismatches, p.bindings.disputed.Count()
	s.Window, s.InFlight = p.lead.congestion, p.lead.inFlight
	s.Unordered = a.Unordered
	s.RoundTrip = p.lead.latency.heartbeat
	s.RTO = p.lead.timer.Wait(0)
	s.Full = p.lead.full()
	return s
}

// IdleWithout reports whether this proposer has nothing to do but to send or await heartbeats. settled
// means that it leads, and that all acceptors have applied everything and answered the last
// heartbeat, so that no message between them and this proposer is in flight. See also Answered.
// It ignores absent acceptors if the others are a majority.
func (p *Proposer) IdleWithout(absent func(protocol.NodeID) bool) (idle, settled bool) {
	if p.state != leading {
		return p.state == standby && !p.election.leader.IsZero(), false
	}
	l, r := &p.lead, &p.lead.reads
	if l.first < l.next || l.next <= l.recoverEnd || l.change != nil || p.admit.Stats().Queued > 0 ||
		len(r.inFlight)+len(r.waiting)+len(r.ready) > 0 {
		return false, false
	}
	settled = true
	all, present := p.members.All(), 0
	for index, id := range all.Members() {
		if absent(id) {
			continue
		}
		present++
		a := &l.acceptors[index]
		if a.applied < p.decided() || a.low {
			return false, false
		}
		settled = settled && a.round == r.round
	}
	return true, settled && present >= all.Majority()
}

// Answered reports the same of a learner, whose last answer to a heartbeat is a. The
// proposer itself ignores the answers of processes that do not vote.
func (p *Proposer) Answered(a protocol.HeartbeatAck) bool {
	return p.state == leading && a.Ballot == p.ballot && a.Round == p.lead.reads.round && a.Applied >= p.decided()
}
