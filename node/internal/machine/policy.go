package machine

import (
	"cmp"
	"slices"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/core/control"
	"paxos/internal/core/health"
	"paxos/node/internal/links"
	"paxos/node/internal/membership"
	"paxos/proposer"
	"paxos/protocol"
)

// PolicyConfig configures a Policy. Tests may leave it empty.
type PolicyConfig struct {
	health.Config
	MachineAt func() uint64 // nil: there is no state machine
	Disk      func() health.Disk
	Condition func(now protocol.Time) health.Condition // as the status reports it
	Pings     *PingGauge                               // only in multicast proposers
	Log       hclog.Logger
}

// Policy connects a machine to package health: it gathers the observations, and carries out the verdicts.
type Policy struct {
	cfg    PolicyConfig
	m      *Machine
	member health.Member
	offer  health.Offer
	gauge  gauge // nil: this process replaces no limping leader

	checkAt  protocol.Time   // of the next check, unless the leader changes before
	leader   protocol.Ballot // at the last check
	leaderAt protocol.Time   // when that changed
	// lastLeader is never reset to zero, because a narrow link may delay the heartbeats for longer than an election timeout.
	lastLeader protocol.Ballot
}

// gauge measures whether a leader limps.
type gauge interface {
	health.Trial
	Pace(now protocol.Time, leader protocol.Ballot) health.Pace
}

func newPolicy(m *Machine, c PolicyConfig) *Policy {
	p := &Policy{cfg: c, m: m, member: health.Member{Config: c.Config}}
	switch {
	case c.Pings != nil:
		c.Pings.m = m
		p.gauge = c.Pings
	case m.Links != nil && c.HandOver:
		p.gauge = links.NewGauge(m.Links, &p.member, &m.out)
	}
	return p
}

func (p *Policy) observe() {
	m := p.m
	o := health.Observation{
		Applied:    m.List.Applied(),
		Length:     m.List.Length(),
		CurrentAt:  max(m.caughtUpAt, m.FreshAt()),
		HeardAt:    m.Gate.HeardAt(),
		Installing: m.CatchUp.Active(),
		HasMachine: p.cfg.MachineAt != nil,
		MayLead:    protocol.HasMember(p.m.FullVoters, m.Self.ID),
		Space:      health.Space{Low: m.Space.Low(), Full: m.Space.Full()},
	}
	if o.HasMachine {
		o.MachineAt = p.cfg.MachineAt()
	}
	p.member.Observe(o)
}

// Watch looks for work that does not move, and returns health.Member.Stall. Turns look by themselves while the machine's clock runs.
func (p *Policy) Watch(now protocol.Time) health.Condition {
	p.observe()
	p.member.SetOthersFit(p.cfg.MachineAt != nil && p.m.Links != nil && p.majorityIsFit(now))
	if p.cfg.Disk != nil {
		p.member.Watch(now, p.cfg.Disk())
	}
	return p.member.Stall()
}

// beginTurn hands over the leadership, or asks for it, if that is due.
func (p *Policy) beginTurn(now protocol.Time) {
	var leader protocol.Ballot
	if p.m.Proposer != nil {
		leader = p.m.Proposer.LeaderBallot()
	}
	if leader != p.leader {
		p.leader = leader
		p.leaderAt = now
		p.lastLeader = cmp.Or(leader, p.lastLeader)
		p.checkAt = now
	}
	due := now >= p.checkAt || p.member.OnTrial()
	if due {
		p.checkAt = now.Add(health.WatchEvery)
		p.Watch(now)
	}
	if due && p.m.Links != nil {
		if !leader.IsZero() && leader == p.m.Ballot() {
			why, to := p.member.Resigns(now, p.m.Leading(), p.successors(now))
			p.HandOver(now, why, to)
		}
		if p.member.Claims(now, leader) {
			p.ask(health.Outranked, &protocol.ClaimLeadership{Ballot: leader, Priority: p.cfg.Priority})
		}
	}
	if due && p.gauge != nil || p.cfg.Pings != nil { // the answer to a ping counts at once
		p.relieve(now)
	}
}

// endTurn acts on what the turn has applied.
func (p *Policy) endTurn(now protocol.Time) {
	p.observe()
	if p.m.Links != nil {
		p.m.Proposer.DelayCandidacy(p.member.DelaysCandidacy(p.otherIsFit(now)))
	}
	p.requestVote(now)
}

// describe adds this server's health to one of its link reports.
func (p *Policy) describe(now protocol.Time, r *protocol.LinkReport) {
	r.FarBehind = r.FarBehind || p.m.Space.Abstains()
	r.Fit = p.member.Fit(now)
	if leads := !r.Ballot.IsZero(); leads {
		r.HandsOver = p.member.Yields(r.Ballot, r.Quorum)
		r.Priority = p.member.Priority
	}
}

// HandOver passes the leadership to a proposer, or to any other if to is 0, and reports whether it has.
func (p *Policy) HandOver(now protocol.Time, why health.Reason, to protocol.NodeID) bool {
	if why == health.Stay || p.m.Proposer == nil || !p.m.Proposer.TransferLeadership(now, to, &p.m.out) {
		return false
	}
	sick := control.SickLeader{Ballot: p.lastLeader}
	if why == health.Isolated {
		sick.Silent = p.successors(now).Silent
	}
	p.report(why, sick)
	return true
}

// ask sends a request for the leadership to the leader.
func (p *Policy) ask(why health.Reason, request protocol.Message) {
	p.m.out.SendTo(p.leaderPeer(), request)
	p.report(why, control.SickLeader{Ballot: p.lastLeader})
}

func (p *Policy) leaderPeer() protocol.Peer {
	return protocol.Peer{Role: p.m.Self.Role, ID: p.lastLeader.Proposer}
}

// report logs an unplanned hand-over that this process has begun, and has all members count it.
func (p *Policy) report(why health.Reason, sick control.SickLeader) {
	if why.Planned() {
		return
	}
	p.m.Meter.LeaderFailed(sick.Ballot)
	p.m.out.Send(protocol.GroupAcceptors, sick.Encode())
	switch log := p.cfg.Log; why {
	case health.DiskHangs, health.MachineHangs:
		log.Warn("handing over the leadership because this server hangs", "cause", string(why))
	case health.Lagging:
		log.Warn("handing over the leadership because this server is behind")
	case health.NoRoom:
		log.Warn("handing over the leadership because this server is short of disk space")
	case health.Isolated:
		log.Warn("handing over the leadership because this server reaches no majority with disk space")
	case health.Limping:
		log.Warn("asking for the leadership because the leader is slow", "leader", p.lastLeader.Proposer)
	}
}

// relieve replaces a limping leader.
func (p *Policy) relieve(now protocol.Time) {
	move := p.member.Relieve(now, p.gauge.Pace(now, p.lastLeader), p.gauge)
	if move == health.Wait {
		return
	}
	transfer := &protocol.TransferLeadership{Ballot: p.lastLeader, Target: p.m.Self.ID}
	if move == health.Ask {
		p.ask(health.Limping, transfer)
	} else { // the proposer ignores it if it has heard of another successor
		p.m.Proposer.Step(now, protocol.Sender{Peer: p.leaderPeer()}, transfer, &p.m.out)
	}
}

// Waits reports whether a list server's hand-over or claim may become due, which needs a clock that runs.
func (p *Policy) Waits(now protocol.Time) bool {
	if !p.m.Leading() {
		return p.member.MayClaim()
	}
	return p.offer.Open(now, p.m.Ballot()) || p.member.MayResign(p.cfg.Disk(), p.successors(now))
}

// successors describes the other servers to a leader.
func (p *Policy) successors(now protocol.Time) health.Successors {
	s := health.Successors{Any: len(p.m.FullVoters) > 1, Fit: p.otherIsFit(now)}
	if !p.m.Space.Low() && !p.m.Space.Full() { // the rest would cost time in each turn
		return s
	}
	// A leader that cannot catch up has no Followers. But unless appends are refused, only
	// servers with room are fit, once their reports have followed this leader's heartbeats.
	fitHasRoom := !p.m.Leading() && !p.m.Space.Full() && now.Sub(p.leaderAt) > 2*links.Every
	followers := p.m.Followers()
	for _, l := range p.m.Links.NearestVoters(now) {
		if l.Silent(now) {
			s.Silent = p.m.Voters.Add(s.Silent, l.ID)
		}
		hasRoom := slices.ContainsFunc(followers, func(f proposer.Follower) bool { return f.ID == l.ID && !f.Low })
		reportsNothing := !p.m.Links.Measures(l) && !l.Silent(now) && protocol.HasMember(p.m.FullVoters, l.ID) // an earlier version
		if (hasRoom || fitHasRoom) && p.reportsFit(now, l) || hasRoom && reportsNothing {
			s.WithRoom = cmp.Or(s.WithRoom, l.ID)
		}
	}
	return s
}

// otherIsFit reports whether another server, apart from the last leader, reports that it is fit.
func (p *Policy) otherIsFit(now protocol.Time) bool {
	return slices.ContainsFunc(p.m.Links.All(), func(l *links.Link) bool { return l.ID != p.m.Gate.Leader().Proposer && p.reportsFit(now, l) })
}

// majorityIsFit reports whether the other voters that keep up are a majority. A witness never reports that it is fit.
func (p *Policy) majorityIsFit(now protocol.Time) bool {
	var fit, witnesses []protocol.NodeID
	for _, l := range p.m.Links.All() {
		if p.reportsFit(now, l) {
			fit = append(fit, l.ID)
		} else if !l.Silent(now) && !protocol.HasMember(p.m.FullVoters, l.ID) {
			witnesses = append(witnesses, l.ID) // or learners, which count for no majority
		}
	}
	return len(fit) > 0 && p.m.Links.IsMajority(append(fit, witnesses...))
}

func (p *Policy) reportsFit(now protocol.Time, l *links.Link) bool {
	return l.Last.Fit && !l.Silent(now) && p.m.Links.Measures(l)
}

// requestVote asks for this learner's promotion to a voter, if that is due.
func (p *Policy) requestVote(now protocol.Time) {
	m := p.m
	if m.Acceptor == nil || !m.Dependable() || !health.Recent(now, m.caughtUpAt) {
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
	request, checkpoint := p.member.Promote(now, copied)
	if checkpoint {
		m.Checkpoints.Request()
	}
	if request {
		m.out.Send(protocol.GroupProposers, &protocol.Reconfigure{Change: membership.Promotion(&members, m.Self.ID)})
	}
}

// SetRoom records whether the free space, which has just been measured, is enough for a new voter.
func (p *Policy) SetRoom(enough bool) { p.member.SetRoom(enough, p.m.Checkpoints.Last()) }

// WantsRoom reports whether a promotion waits only for another call of SetRoom.
func (p *Policy) WantsRoom() bool { return p.member.WantsRoom(p.m.Checkpoints.Last()) }
