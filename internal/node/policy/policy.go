package policy

import (
	"cmp"
	"slices"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/core/control"
	"paxos/internal/core/health"
	"paxos/internal/node/checkpoints"
	"paxos/internal/node/cores"
	"paxos/internal/node/founding"
	"paxos/internal/node/gate"
	"paxos/internal/node/install"
	"paxos/internal/node/links"
	"paxos/internal/node/lostvotes"
	"paxos/internal/node/membership"
	"paxos/internal/node/meter"
	"paxos/internal/node/space"
	"paxos/proposer"
	"paxos/protocol"
)

// Config configures a Policy. Tests may leave it empty.
type Config struct {
	health.Config
	MachineAt func() uint64 // nil: there is no state machine
	Disk      func() health.Disk
	Pings     *PingGauge // only in multicast proposers
	Log       hclog.Logger
}

// Process has the parts of a process that its Policy reads and directs.
type Process struct {
	*cores.Set
	Gate        *gate.Gate
	Founding    *founding.Agreement
	Links       *links.Monitor // only in list servers
	Checkpoints *checkpoints.Schedule
	Recovery    *lostvotes.Recovery
	CatchUp     *install.CatchUp
	Space       *space.Limiter
	Meter       *meter.Meter // may be nil
	Out         *protocol.Output
	IsWitness   bool
}

// Policy watches the health of one process, and begins its hand-overs.
type Policy struct {
	cfg     Config
	process Process
	member  health.Member
	offer   health.Offer
	gauge   gauge // nil: this process replaces no limping leader

	caughtUpAt protocol.Time // when this process last had applied what a leader reported; 0: never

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

// New returns the Policy of a process.
func New(process Process, c Config) *Policy {
	p := &Policy{cfg: c, process: process, member: health.Member{Config: c.Config}}
	switch {
	case c.Pings != nil:
		c.Pings.policy = p
		p.gauge = c.Pings
	case process.Links != nil && c.HandOver:
		p.gauge = links.NewGauge(process.Links, &p.member, process.Out)
	}
	return p
}

// Hear takes note of a message before the cores get it.
func (p *Policy) Hear(now protocol.Time, from protocol.Sender, msg protocol.Message) {
	if p.cfg.Pings != nil {
		p.cfg.Pings.step(now, from, msg)
	}
	switch msg := msg.(type) {
	case *protocol.Heartbeat:
		if p.process.List.Applied() >= msg.Decided {
			p.caughtUpAt = max(now, 1)
		}
	case *protocol.Accept:
		if msg.Instance > p.process.List.Applied() {
			p.member.Proposed(now, msg.Instance)
		}
	}
}

// HearSick handles the report of an unplanned hand-over.
func (p *Policy) HearSick(now protocol.Time, from protocol.Peer, sick control.SickLeader) {
	p.process.Meter.LeaderFailed(sick.Ballot)
	if from.ID == sick.Ballot.Proposer { // otherwise a follower has asked for the leadership
		p.member.Resigned(now, sick.Silent)
	}
}

// Resumed reports that this process was suspended until now.
func (p *Policy) Resumed(now protocol.Time) { p.member.Resumed(now) }

func (p *Policy) observe() {
	o := health.Observation{
		Applied:    p.process.List.Applied(),
		Length:     p.process.List.Length(),
		CurrentAt:  max(p.caughtUpAt, p.FreshAt()),
		HeardAt:    p.process.Gate.HeardAt(),
		Installing: p.process.CatchUp.Active(),
		HasMachine: p.cfg.MachineAt != nil,
		MayLead:    protocol.HasMember(p.process.FullVoters, p.process.Self.ID),
		Space:      health.Space{Low: p.process.Space.Low(), Full: p.process.Space.Full()},
	}
	if o.HasMachine {
		o.MachineAt = p.cfg.MachineAt()
	}
	p.member.Observe(o)
}

// Watch looks for work that does not move, and returns health.Member.Stall. Turns look by themselves while the machine's clock runs.
func (p *Policy) Watch(now protocol.Time) health.Condition {
	p.observe()
	p.member.SetOthersFit(p.cfg.MachineAt != nil && p.process.Links != nil && p.majorityIsFit(now))
	if p.cfg.Disk != nil {
		p.member.Watch(now, p.cfg.Disk())
	}
	return p.member.Stall()
}

// BeginTurn hands over the leadership, or asks for it, if that is due.
func (p *Policy) BeginTurn(now protocol.Time) {
	var leader protocol.Ballot
	if p.process.Proposer != nil {
		leader = p.process.Proposer.LeaderBallot()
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
	if due && p.process.Links != nil {
		if !leader.IsZero() && leader == p.process.Ballot() {
			why, to := p.member.Resigns(now, p.process.Leading(), p.successors(now))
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

// EndTurn acts on what the turn has applied.
func (p *Policy) EndTurn(now protocol.Time) {
	p.observe()
	if p.process.Links != nil {
		p.process.Proposer.DelayCandidacy(p.member.DelaysCandidacy(p.otherIsFit(now)))
	}
	p.requestVote(now)
}

// Describe adds this server's health to one of its link reports.
func (p *Policy) Describe(now protocol.Time, r *protocol.LinkReport) {
	r.FarBehind = r.FarBehind || p.process.Space.Abstains()
	r.Fit = p.member.Fit(now)
	if leads := !r.Ballot.IsZero(); leads {
		r.HandsOver = p.member.Yields(r.Ballot, r.Quorum)
		r.Priority = p.member.Priority
	}
}

// HandOver passes the leadership to a proposer, or to any other if to is 0, and reports whether it has.
func (p *Policy) HandOver(now protocol.Time, why health.Reason, to protocol.NodeID) bool {
	if why == health.Stay || p.process.Proposer == nil || !p.process.Proposer.TransferLeadership(now, to, p.process.Out) {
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
	p.process.Out.SendTo(p.leaderPeer(), request)
	p.report(why, control.SickLeader{Ballot: p.lastLeader})
}

func (p *Policy) leaderPeer() protocol.Peer {
	return protocol.Peer{Role: p.process.Self.Role, ID: p.lastLeader.Proposer}
}

// report logs an unplanned hand-over that this process has begun, and has all members count it.
func (p *Policy) report(why health.Reason, sick control.SickLeader) {
	if why.Planned() {
		return
	}
	p.process.Meter.LeaderFailed(sick.Ballot)
	p.process.Out.Send(protocol.GroupAcceptors, sick.Encode())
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
	transfer := &protocol.TransferLeadership{Ballot: p.lastLeader, Target: p.process.Self.ID}
	if move == health.Ask {
		p.ask(health.Limping, transfer)
	} else { // the proposer ignores it if it has heard of another successor
		p.process.Proposer.Step(now, protocol.Sender{Peer: p.leaderPeer()}, transfer, p.process.Out)
	}
}

// Waits reports whether a list server's hand-over or claim may become due, which needs a clock that runs.
func (p *Policy) Waits(now protocol.Time) bool {
	if !p.process.Leading() {
		return p.member.MayClaim()
	}
	return p.offer.Open(now, p.process.Ballot()) || p.member.MayResign(p.cfg.Disk(), p.successors(now))
}

// successors describes the other servers to a leader.
func (p *Policy) successors(now protocol.Time) health.Successors {
	s := health.Successors{Any: len(p.process.FullVoters) > 1, Fit: p.otherIsFit(now)}
	if !p.process.Space.Low() && !p.process.Space.Full() { // the rest would cost time in each turn
		return s
	}
	// A leader that cannot catch up has no Followers. But unless appends are refused, only
	// servers with room are fit, once their reports have followed this leader's heartbeats.
	fitHasRoom := !p.process.Leading() && !p.process.Space.Full() && now.Sub(p.leaderAt) > 2*links.Every
	followers := p.process.Followers()
	for _, l := range p.process.Links.NearestVoters(now) {
		if l.Silent(now) {
			s.Silent = p.process.Voters.Add(s.Silent, l.ID)
		}
		hasRoom := slices.ContainsFunc(followers, func(f proposer.Follower) bool { return f.ID == l.ID && !f.Low })
		if (hasRoom || fitHasRoom) && p.reportsFit(now, l) {
			s.WithRoom = cmp.Or(s.WithRoom, l.ID)
		}
	}
	return s
}

// otherIsFit reports whether another server, apart from the last leader, reports that it is fit.
func (p *Policy) otherIsFit(now protocol.Time) bool {
	leader := p.process.Gate.Leader().Proposer
	return slices.ContainsFunc(p.process.Links.All(), func(l *links.Link) bool { return l.ID != leader && p.reportsFit(now, l) })
}

// majorityIsFit reports whether the other voters that keep up are a majority. A witness never reports that it is fit.
func (p *Policy) majorityIsFit(now protocol.Time) bool {
	var fit, witnesses []protocol.NodeID
	for _, l := range p.process.Links.All() {
		if p.reportsFit(now, l) {
			fit = append(fit, l.ID)
		} else if !l.Silent(now) && !protocol.HasMember(p.process.FullVoters, l.ID) {
			witnesses = append(witnesses, l.ID) // or learners, which count for no majority
		}
	}
	return len(fit) > 0 && p.process.Links.IsMajority(append(fit, witnesses...))
}

func (p *Policy) reportsFit(now protocol.Time, l *links.Link) bool {
	return l.Last.Fit && !l.Silent(now)
}

// requestVote asks for this learner's promotion to a voter, if that is due.
func (p *Policy) requestVote(now protocol.Time) {
	if p.process.Acceptor == nil || !p.Dependable() || !p.CaughtUp(now) {
		return
	}
	members := p.process.List.Members()
	waits := func(x protocol.Member) bool { return x.ID == p.process.Self.ID && x.Kind != protocol.KindLearner }
	if !slices.ContainsFunc(members.Learners, waits) || members.Changing() {
		return
	}
	var copied protocol.Instance
	if !p.process.IsWitness {
		copied = p.process.List.Applied()
	}
	request, checkpoint := p.member.Promote(now, copied)
	if checkpoint {
		p.process.Checkpoints.Request()
	}
	if request {
		p.process.Out.Send(protocol.GroupProposers, &protocol.Reconfigure{Change: membership.Promotion(&members, p.process.Self.ID)})
	}
}

// SetRoom records whether the free space, which has just been measured, is enough for a new voter.
func (p *Policy) SetRoom(enough bool) { p.member.SetRoom(enough, p.process.Checkpoints.Last()) }

// WantsRoom reports whether a promotion waits only for another call of SetRoom.
func (p *Policy) WantsRoom() bool { return p.member.WantsRoom(p.process.Checkpoints.Last()) }
