package machine

import (
	"cmp"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/protocol"
)

// LeadershipConfig configures a Leadership. node.Options describes the first three fields.
type LeadershipConfig struct {
	Priority    uint32
	HandOver    bool
	MachineAt   func() uint64
	ElectionMax time.Duration // 0: the default
	// Commits returns the number of groups that the disk has committed, and whether another one is pending.
	Commits func() (done uint64, pending bool)
	Log     hclog.Logger
}

// NewLeadership returns the Leadership of a list server's machine.
func NewLeadership(m *Machine, c LeadershipConfig) *Leadership {
	m.office = office{priority: c.Priority, handOver: c.HandOver}
	m.fitness.machineAt = c.MachineAt
	return &Leadership{LeadershipConfig: c, m: m}
}

// Leadership decides when this list server hands over the leadership, or claims it. Both end in a
// TransferLeadership and an ordinary election, so only liveness depends on it.
type Leadership struct {
	LeadershipConfig
	m *Machine

	at         protocol.Time // time of the next check, unless the leader changes before
	disk       progress      // of the group commit
	machine    progress      // of the caller's state machine
	handedOver bool          // because of the hang that still lasts
	lagSince   protocol.Time // the state machine's first progress since it lags by leaderLag; 0: none
	claim      claim
	limp       limp
}

const (
	// leadershipEvery is the interval between two checks.
	leadershipEvery = 50 * time.Millisecond
	// diskHangs is how long a group commit may take before the disk hangs. Until then,
	// the others decide without this server's votes.
	diskHangs = 3 * time.Second
	// slowDiskHangs is the same for a disk whose commits usually take long, at most.
	slowDiskHangs = 30 * time.Second
	// machineHangs is how long the state machine may take for one command or one snapshot.
	machineHangs = 10 * time.Second
	// leaderLag is how far a leader's state machine may be behind, and for how long it may exceed that.
	// It is more than a fit server lags, so that equally slow servers keep their leader.
	leaderLag = 2 * caughtUpWithin
)

// progress measures how long pending work has not moved.
type progress struct {
	done  uint64        // how much was done when it last moved
	since protocol.Time // when that was, or when nothing was pending
	usual time.Duration // how long it took to move; follows longer times at once, and shorter ones gradually
}

func (p *progress) stuckFor(now protocol.Time, done uint64, pending bool) time.Duration {
	if done != p.done {
		p.usual = max(now.Sub(p.since), p.usual/2)
	}
	if !pending || done != p.done {
		p.done, p.since = done, now
	}
	return now.Sub(p.since)
}

// Check hands over the leadership if the disk or the state machine hangs, or if the machine stays behind. It claims
// the leadership from a limping leader, or for a server with a Priority.
func (l *Leadership) Check(now protocol.Time) {
	if !l.HandOver && l.Priority == 0 {
		return
	}
	leader := l.m.Proposer.LeaderBallot()
	if now < l.at && leader == l.claim.leader && l.limp.trial == nil {
		return
	}
	l.at = now.Add(leadershipEvery)
	before := l.machine.done
	hangs := l.hangs(now)
	behind := l.staysBehind(now, l.machine.done != before)
	l.m.fitness.hangs = hangs != ""
	l.handedOver = l.handedOver && hangs != ""
	switch {
	case !l.HandOver || !l.m.Proposer.Leading():
	case hangs != "" && !l.handedOver && l.hasSuccessor():
		// Any other server may do better. But a command may make all state machines hang, so this happens once for each hang.
		l.handedOver = true
		l.Log.Warn("handing over the leadership because this server hangs", "cause", hangs)
		l.m.HandOver(now)
	case (hangs != "" || behind) && now >= l.limp.pausedUntil && l.m.hasFitSuccessor(now):
		l.limp.pause(now) // the successor may be unable to win, or fall behind in turn
		l.Log.Warn("handing over the leadership because this server is behind")
		l.m.HandOver(now)
	}
	ready := l.m.fit(now)
	l.pursueClaim(now, leader, l.Priority > 0 && ready)
	if l.HandOver && l.m.Links != nil {
		l.relieve(now, leader, ready)
	}
}

// Waits reports whether a hand-over or a claim may become due, which needs a clock that runs.
func (l *Leadership) Waits(now protocol.Time) bool {
	if !l.m.Proposer.Leading() {
		return l.claim.ready && l.claim.asked != l.claim.leader
	}
	if l.m.offers(now) {
		return true
	}
	if !l.HandOver || l.handedOver {
		return false
	}
	_, commits := l.Commits()
	return (commits || l.MachineAt != nil && l.MachineAt() < l.m.List.Length()) && l.hasSuccessor()
}

// hasSuccessor reports whether another server could lead.
func (l *Leadership) hasSuccessor() bool {
	members := l.m.List.Members()
	return len(members.FullVoters()) > 1
}

// hangs returns what has made no progress for too long, or "".
func (l *Leadership) hangs(now protocol.Time) (what string) {
	// Nothing could make progress while the process was suspended.
	l.disk.since = max(l.disk.since, l.m.resumedAt)
	l.machine.since = max(l.machine.since, l.m.resumedAt)
	if l.MachineAt != nil {
		at := l.MachineAt()
		if l.machine.stuckFor(now, at, at < l.m.List.Length()) >= machineHangs {
			what = "state machine"
		}
	}
	done, pending := l.Commits()
	if stuck := l.disk.stuckFor(now, done, pending); stuck >= min(max(diskHangs, 4*l.disk.usual), slowDiskHangs) {
		what = "disk"
	}
	return what
}

// staysBehind reports whether the state machine has applied commands for a while, and still lags. The time
// counts from its first progress to its last, because machineHangs applies to one slow command or snapshot.
func (l *Leadership) staysBehind(now protocol.Time, moved bool) bool {
	switch {
	case !l.m.machineLags(leaderLag):
		l.lagSince = 0
	case l.lagSince == 0 && moved:
		l.lagSince = now
	}
	return moved && l.lagSince != 0 && now.Sub(l.lagSince) >= leaderLag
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
	asked  protocol.Ballot // the leader that got the last claim
	ready  bool            // it has a Priority, and could lead
}

const (
	claimAfter  = 20 // the shortest wait, in election timeouts
	claimTakes  = 5  // a change of the leader this soon after a claim is its result; also in election timeouts
	claimLasts  = 10 // a leadership of this many waits was worth the interruption
	claimSlower = 64 // the longest wait, as a multiple of the shortest one
)

// pursueClaim asks the leader to hand over when the time has come. Only the leader
// knows its own priority, so it decides.
func (l *Leadership) pursueClaim(now protocol.Time, leader protocol.Ballot, ready bool) {
	c, self := &l.claim, l.m.self.ID
	timeout := cmp.Or(l.ElectionMax, 800*time.Millisecond)
	shortest := claimAfter * timeout
	c.wait, c.ready = max(c.wait, shortest), ready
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
		c.since, c.sent, c.asked = now, now, leader
		to := protocol.Peer{Role: protocol.RoleServer, ID: leader.Proposer}
		l.m.out.SendTo(to, &protocol.ClaimLeadership{Ballot: leader, Priority: l.Priority})
	}
}
