package node

import (
	"cmp"
	"time"

	"paxos/protocol"
)

// leadership decides when this list server hands over the leadership, or claims it. Both end in a
// TransferLeadership and an ordinary election, so only liveness depends on it.
type leadership struct {
	at         protocol.Time // time of the next check, unless the leader changes before
	disk       progress      // of the group commit
	machine    progress      // of the caller's state machine
	handedOver bool          // because of the hang that still lasts
	claim      claim
}

const (
	// leadershipEvery is the interval between two checks.
	leadershipEvery = 50 * time.Millisecond
	// diskHangs is how long a group commit may take before the disk hangs. Until then,
	// the others decide without this server's votes.
	diskHangs = 3 * time.Second
	// machineHangs is how long the state machine may take for one command or one snapshot.
	machineHangs = 10 * time.Second
)

// progress measures how long pending work has not moved.
type progress struct {
	done  uint64        // how much was done when it last moved
	since protocol.Time // when that was, or when nothing was pending
}

func (p *progress) stuckFor(now protocol.Time, done uint64, pending bool) time.Duration {
	if !pending || done != p.done {
		*p = progress{done, now}
	}
	return now.Sub(p.since)
}

// checkLeadership hands over the leadership if the disk or the state machine hangs, and claims it
// for a server with a Priority. A server hands over once for each hang: if a command makes all
// state machines hang, the leadership must not move on for ever.
func (r *runner) checkLeadership(now protocol.Time) {
	l := &r.leadership
	if r.Self.Role != protocol.RoleServer || !r.HandOver && r.Priority == 0 {
		return
	}
	leader := r.machine.Proposer.LeaderBallot()
	if now < l.at && leader == l.claim.leader {
		return
	}
	l.at = now.Add(leadershipEvery)
	hangs := r.hangs(now)
	switch {
	case hangs == "":
		l.handedOver = false
	case r.HandOver && !l.handedOver && r.machine.Proposer.Leading() && r.hasSuccessor():
		l.handedOver = true
		r.Log.Warn("handing over the leadership because this server hangs", "cause", hangs)
		r.machine.Proposer.TransferLeadership(now, 0, &r.machine.out)
	}
	r.claimLeadership(now, leader, r.Priority > 0 && hangs == "" && r.upToDate(now))
}

// hasSuccessor reports whether another server could lead.
func (r *runner) hasSuccessor() bool {
	members := r.machine.List.Members()
	return len(members.FullVoters()) > 1
}

// hangs returns what has made no progress for too long, or "".
func (r *runner) hangs(now protocol.Time) (what string) {
	l := &r.leadership
	if r.MachineAt != nil {
		at := r.MachineAt()
		if l.machine.stuckFor(now, at, at < r.machine.List.Length()) >= machineHangs {
			what = "state machine"
		}
	}
	if done, pending := r.disk.Progress(); l.disk.stuckFor(now, done, pending) >= diskHangs {
		what = "disk"
	}
	return what
}

// machineLag is how many commands the state machine of a server may lack when it claims the leadership.
const machineLag = 16 << 10

// upToDate reports whether this server may lead, and lacks at most the latest commands.
func (r *runner) upToDate(now protocol.Time) bool {
	m := r.machine
	members := m.List.Members()
	return protocol.HasMember(members.FullVoters(), r.Self.ID) &&
		m.caughtUpAt != 0 && now.Sub(m.caughtUpAt) <= caughtUpWithin &&
		(r.MachineAt == nil || r.MachineAt()+machineLag >= m.List.Length())
}

// claim is the state of a server that wants to lead because of its Priority. It claims the leadership
// after it has followed one leader for a while. If another server then wins the election, or if it loses the
// leadership soon, it waits twice as long before the next claim, so that a server that cannot lead for long,
// for example because its disk is slow, rarely interrupts the others.
type claim struct {
	leader protocol.Ballot // the leader that it follows, or its own ballot while it leads
	since  protocol.Time   // when that began, or when it last was not ready to lead
	wait   time.Duration   // how long to follow a leader before the next claim; 0: the shortest time
	sent   protocol.Time   // time of the last claim; 0: none, or its result is known
}

const (
	claimAfter  = 20 // the shortest wait, in election timeouts
	claimTakes  = 5  // a change of the leader this soon after a claim is its result; also in election timeouts
	claimLasts  = 10 // a leadership of this many waits was worth the interruption
	claimSlower = 64 // the longest wait, as a multiple of the shortest one
)

// claimLeadership asks the leader to hand over when the time has come. Only the leader
// knows its own priority, so it decides.
func (r *runner) claimLeadership(now protocol.Time, leader protocol.Ballot, ready bool) {
	c, self := &r.leadership.claim, r.Self.ID
	timeout := cmp.Or(r.Timing.ElectionMax, 800*time.Millisecond)
	shortest := claimAfter * timeout
	c.wait = max(c.wait, shortest)
	if leader != c.leader {
		led := c.leader.Proposer == self
		beaten := !leader.IsZero() && c.sent != 0 && now.Sub(c.sent) < claimTakes*timeout
		switch {
		case leader.Proposer == self: // it has won an election
		case led && now.Sub(c.since) >= claimLasts*c.wait:
			c.wait = shortest
		case led || beaten:
			c.wait = min(2*c.wait, claimSlower*shortest)
		}
		if !leader.IsZero() {
			c.sent = 0
		}
		c.leader, c.since = leader, now
	}
	switch {
	case leader.Proposer == self:
	case leader.IsZero() || !ready:
		c.since = now
	case now.Sub(c.since) >= c.wait:
		c.since, c.sent = now, now
		to := protocol.Peer{Role: protocol.RoleServer, ID: leader.Proposer}
		r.machine.out.SendTo(to, &protocol.ClaimLeadership{Ballot: leader, Priority: r.Priority})
	}
}

// notifyLeader calls Options.OnLeader if the leader has changed.
func (r *runner) notifyLeader() {
	if r.OnLeader == nil || r.machine.Proposer == nil {
		return
	}
	p := r.machine.Proposer
	now := Leader{ID: p.Leader(), Leads: p.Leading()}
	if now != r.notifiedLeader {
		r.notifiedLeader = now
		r.OnLeader(now)
	}
}

// transferLeadership asks the leader, which may be this server, to
// hand over to the given server, or to any other one if to is 0. Without a leader it does nothing.
func (m *Machine) transferLeadership(now protocol.Time, to protocol.NodeID) {
	if m.Proposer.Leading() {
		m.Proposer.TransferLeadership(now, to, &m.out)
		return
	}
	if leader := m.Proposer.LeaderBallot(); !leader.IsZero() {
		m.out.Send(protocol.GroupAcceptors, &protocol.TransferLeadership{Ballot: leader, Target: to})
	}
}

// handOver transfers the leadership before a clean shutdown.
func (r *runner) handOver() {
	if p := r.machine.Proposer; p != nil && p.TransferLeadership(r.now(), 0, &r.machine.out) {
		r.out.Send(r.machine.out.Now)
	}
}
