package machine

import (
	"cmp"
	"slices"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/core/control"
	"paxos/internal/core/health"
	"paxos/internal/node/links"
	"paxos/internal/node/membership"
	"paxos/proposer"
	"paxos/protocol"
)

// PolicyConfig configures the health checks and hand-overs of a process. Tests may leave it empty.
type PolicyConfig struct {
	health.Config
	MachineAt func() uint64 // nil: there is no state machine
	Disk      func() health.Disk
	Pings     *PingGauge // only in multicast proposers
	Log       hclog.Logger
}

// policy connects a process to package health, which decides whether a member can do its part, and who should lead.
// The machine gathers the observations, and carries out the verdicts.
type policy struct {
	member health.Member
	offer  health.Offer
	gauge  *links.Gauge // only in list servers that replace a limping leader

	caughtUpAt protocol.Time // when this process last had applied what a leader reported; 0: never

	checkAt  protocol.Time   // of the next check, unless the leader changes before
	leader   protocol.Ballot // at the last check
	leaderAt protocol.Time   // when that changed
	// lastLeader is never reset to zero, because a narrow link may delay the heartbeats for longer than an election timeout.
	lastLeader protocol.Ballot
}

// observeForPolicy takes note of a message before the cores get it.
func (m *Machine) observeForPolicy(now protocol.Time, from protocol.Sender, msg protocol.Message) {
	if m.PolicyConfig.Pings != nil {
		m.PolicyConfig.Pings.step(m, now, from, msg)
	}
	switch msg := msg.(type) {
	case *protocol.Heartbeat:
		if m.List.Applied() >= msg.Decided {
			m.policy.caughtUpAt = max(now, 1)
		}
	case *protocol.Accept:
		if msg.Instance > m.List.Applied() {
			m.policy.member.Proposed(now, msg.Instance)
		}
	}
}

// hearSick handles the report of an unplanned hand-over.
func (m *Machine) hearSick(now protocol.Time, from protocol.Peer, sick control.SickLeader) {
	m.Meter.LeaderFailed(sick.Ballot)
	if from.ID == sick.Ballot.Proposer { // otherwise a follower has asked for the leadership
		m.policy.member.Resigned(now, sick.Silent)
	}
}

func (m *Machine) observeHealth() {
	o := health.Observation{
		Applied:    m.List.Applied(),
		Length:     m.List.Length(),
		CurrentAt:  max(m.policy.caughtUpAt, m.FreshAt()),
		HeardAt:    m.Gate.HeardAt(),
		Installing: m.CatchUp.Active(),
		HasMachine: m.PolicyConfig.MachineAt != nil,
		MayLead:    protocol.HasMember(m.FullVoters, m.Self.ID),
		Space:      health.Space{Low: m.Space.Low(), Full: m.Space.Full()},
	}
	if o.HasMachine {
		o.MachineAt = m.PolicyConfig.MachineAt()
	}
	m.policy.member.Observe(o)
}

// WatchHealth looks for work that does not move, and returns health.Member.Stall. Turns look by themselves while the machine's clock runs.
func (m *Machine) WatchHealth(now protocol.Time) health.Condition {
	m.observeHealth()
	m.policy.member.SetOthersFit(m.PolicyConfig.MachineAt != nil && m.Links != nil && m.majorityIsFit(now))
	if m.PolicyConfig.Disk != nil {
		m.policy.member.Watch(now, m.PolicyConfig.Disk())
	}
	return m.policy.member.Stall()
}

// checkLeadership hands over the leadership, or asks for it, if that is due.
func (m *Machine) checkLeadership(now protocol.Time) {
	var leader protocol.Ballot
	if m.Proposer != nil {
		leader = m.Proposer.LeaderBallot()
	}
	if leader != m.policy.leader {
		m.policy.leader = leader
		m.policy.leaderAt = now
		m.policy.lastLeader = cmp.Or(leader, m.policy.lastLeader)
		m.policy.checkAt = now
	}
	due := now >= m.policy.checkAt || m.policy.member.OnTrial()
	if due {
		m.policy.checkAt = now.Add(health.WatchEvery)
		m.WatchHealth(now)
	}
	if due && m.Links != nil {
		if !leader.IsZero() && leader == m.Ballot() {
			why, to := m.policy.member.Resigns(now, m.Leading(), m.successors(now))
			m.HandOver(now, why, to)
		}
		if m.policy.member.Claims(now, leader) {
			m.askForLeadership(health.Outranked, &protocol.ClaimLeadership{Ballot: leader, Priority: m.PolicyConfig.Priority})
		}
	}
	if due && m.policy.gauge != nil || m.PolicyConfig.Pings != nil { // the answer to a ping counts at once
		m.relieve(now)
	}
}

// settlePolicy acts on what the turn has applied.
func (m *Machine) settlePolicy(now protocol.Time) {
	m.observeHealth()
	if m.Links != nil {
		m.Proposer.DelayCandidacy(m.policy.member.DelaysCandidacy(m.otherIsFit(now)))
	}
	m.requestVote(now)
}

// describeHealth adds this server's health to one of its link reports.
func (m *Machine) describeHealth(now protocol.Time, r *protocol.LinkReport) {
	r.FarBehind = r.FarBehind || m.Space.Abstains()
	r.Fit = m.policy.member.Fit(now)
	if leads := !r.Ballot.IsZero(); leads {
		r.HandsOver = m.policy.member.Yields(r.Ballot, r.Quorum)
		r.Priority = m.policy.member.Priority
	}
}

// HandOver passes the leadership to a proposer, or to any other if to is 0, and reports whether it has.
func (m *Machine) HandOver(now protocol.Time, why health.Reason, to protocol.NodeID) bool {
	if why == health.Stay || m.Proposer == nil || !m.Proposer.TransferLeadership(now, to, &m.out) {
		return false
	}
	sick := control.SickLeader{Ballot: m.policy.lastLeader}
	if why == health.Isolated {
		sick.Silent = m.successors(now).Silent
	}
	m.reportHandOver(why, sick)
	return true
}

// askForLeadership sends a request for the leadership to the leader.
func (m *Machine) askForLeadership(why health.Reason, request protocol.Message) {
	m.out.SendTo(m.leaderPeer(), request)
	m.reportHandOver(why, control.SickLeader{Ballot: m.policy.lastLeader})
}

func (m *Machine) leaderPeer() protocol.Peer {
	return protocol.Peer{Role: m.Self.Role, ID: m.policy.lastLeader.Proposer}
}

// reportHandOver logs an unplanned hand-over that this process has begun, and has all members count it.
func (m *Machine) reportHandOver(why health.Reason, sick control.SickLeader) {
	if why.Planned() {
		return
	}
	m.Meter.LeaderFailed(sick.Ballot)
	m.out.Send(protocol.GroupAcceptors, sick.Encode())
	switch log := m.PolicyConfig.Log; why {
	case health.DiskHangs, health.MachineHangs:
		log.Warn("handing over the leadership because this server hangs", "cause", string(why))
	case health.Lagging:
		log.Warn("handing over the leadership because this server is behind")
	case health.NoRoom:
		log.Warn("handing over the leadership because this server is short of disk space")
	case health.Isolated:
		log.Warn("handing over the leadership because this server reaches no majority with disk space")
	case health.Limping:
		log.Warn("asking for the leadership because the leader is slow", "leader", m.policy.lastLeader.Proposer)
	}
}

// relieve replaces a limping leader.
func (m *Machine) relieve(now protocol.Time) {
	var move health.Move
	if pings := m.PolicyConfig.Pings; pings != nil {
		move = m.policy.member.Relieve(now, pings.pace(m, now), pings)
	} else {
		move = m.policy.member.Relieve(now, m.policy.gauge.Pace(now, m.policy.lastLeader), m.policy.gauge)
	}
	if move == health.Wait {
		return
	}
	transfer := &protocol.TransferLeadership{Ballot: m.policy.lastLeader, Target: m.Self.ID}
	if move == health.Ask {
		m.askForLeadership(health.Limping, transfer)
	} else { // the proposer ignores it if it has heard of another successor
		m.Proposer.Step(now, protocol.Sender{Peer: m.leaderPeer()}, transfer, &m.out)
	}
}

// HandOverWaits reports whether a list server's hand-over or claim may become due, which needs a clock that runs.
func (m *Machine) HandOverWaits(now protocol.Time) bool {
	if !m.Leading() {
		return m.policy.member.MayClaim()
	}
	return m.policy.offer.Open(now, m.Ballot()) || m.policy.member.MayResign(m.PolicyConfig.Disk(), m.successors(now))
}

// successors describes the other servers to a leader.
func (m *Machine) successors(now protocol.Time) health.Successors {
	s := health.Successors{Any: len(m.FullVoters) > 1, Fit: m.otherIsFit(now)}
	if !m.Space.Low() && !m.Space.Full() { // the rest would cost time in each turn
		return s
	}
	// A leader that cannot catch up has no Followers. But unless appends are refused, only
	// servers with room are fit, once their reports have followed this leader's heartbeats.
	fitHasRoom := !m.Leading() && !m.Space.Full() && now.Sub(m.policy.leaderAt) > 2*links.Every
	followers := m.Followers()
	for _, l := range m.Links.NearestVoters(now) {
		if l.Silent(now) {
			s.Silent = m.Voters.Add(s.Silent, l.ID)
		}
		hasRoom := slices.ContainsFunc(followers, func(f proposer.Follower) bool { return f.ID == l.ID && !f.Low })
		if (hasRoom || fitHasRoom) && reportsFit(now, l) {
			s.WithRoom = cmp.Or(s.WithRoom, l.ID)
		}
	}
	return s
}

// otherIsFit reports whether another server, apart from the last leader, reports that it is fit.
func (m *Machine) otherIsFit(now protocol.Time) bool {
	leader := m.Gate.Leader().Proposer
	return slices.ContainsFunc(m.Links.All(), func(l *links.Link) bool { return l.ID != leader && reportsFit(now, l) })
}

// majorityIsFit reports whether the other voters that keep up are a majority. A witness never reports that it is fit.
func (m *Machine) majorityIsFit(now protocol.Time) bool {
	var fit, witnesses []protocol.NodeID
	for _, l := range m.Links.All() {
		if reportsFit(now, l) {
			fit = append(fit, l.ID)
		} else if !l.Silent(now) && !protocol.HasMember(m.FullVoters, l.ID) {
			witnesses = append(witnesses, l.ID) // or learners, which count for no majority
		}
	}
	return len(fit) > 0 && m.Links.IsMajority(append(fit, witnesses...))
}

func reportsFit(now protocol.Time, l *links.Link) bool {
	return l.Last.Fit && !l.Silent(now)
}

// requestVote asks for this learner's promotion to a voter, if that is due.
func (m *Machine) requestVote(now protocol.Time) {
	if m.Acceptor == nil || !m.Dependable() || !m.caughtUp(now) {
		return
	}
	members := m.List.Members()
	waits := func(x protocol.Member) bool { return x.ID == m.Self.ID && x.Kind != protocol.KindLearner }
	if !slices.ContainsFunc(members.Learners, waits) || members.Changing() {
		return
	}
	var copied protocol.Instance
	if m.Witness == nil {
		copied = m.List.Applied()
	}
	request, checkpoint := m.policy.member.Promote(now, copied)
	if checkpoint {
		m.RequestCheckpoint()
	}
	if request {
		m.out.Send(protocol.GroupProposers, &protocol.Reconfigure{Change: membership.Promotion(&members, m.Self.ID)})
	}
}

// SetRoom records whether the free space, which has just been measured, is enough for a new voter.
func (m *Machine) SetRoom(enough bool) { m.policy.member.SetRoom(enough, m.Checkpoints.Last()) }

// WantsRoom reports whether a promotion waits only for another call of SetRoom.
func (m *Machine) WantsRoom() bool { return m.policy.member.WantsRoom(m.Checkpoints.Last()) }
