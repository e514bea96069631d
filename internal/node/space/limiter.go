package space

import (
	"slices"
	"time"

	"paxos/internal/core/control"
	"paxos/internal/core/health"
	"paxos/internal/node/checkpoints"
	"paxos/internal/node/cores"
	"paxos/internal/node/frontend"
	"paxos/internal/node/install"
	"paxos/internal/node/lostvotes"
	"paxos/internal/node/retention"
	"paxos/protocol"
)

// Process has the parts of a process that its Limiter reads and directs.
type Process struct {
	*cores.Set
	Frontend    *frontend.Frontend // may be nil
	Checkpoints *checkpoints.Schedule
	Retention   *retention.Keeper
	Recovery    *lostvotes.Recovery
	CatchUp     *install.CatchUp
	Out         *protocol.Output
}

// Limiter limits what one process stores while it is short of space, and helps other processes out of that state.
type Limiter struct {
	process Process

	low     bool  // this process's disk is nearly full
	hadRoom bool  // at some time since the start
	free    int64 // bytes, at the last measurement
	taken   int64 // bytes of decisions and checkpoints from peers since it became low

	leader     protocol.Sender // of the last heartbeat
	full       bool            // the leader reports that no majority has room
	unusedFrom protocol.Time   // the first of the consecutive heartbeats at which it could not follow the list; 0: none
	stranded   bool            // that has lasted for strandedAfter

	floorAt  protocol.Time   // when the leader's next floor is taken
	relieved protocol.Ballot // the last leadership in which a checkpoint was requested for a low member

	// Only in a proposer of the multicast roles:
	announceAt    protocol.Time // when it next reports to clients and learners
	announcedFull bool          // in its last report
}

const (
	// allowanceShare is the part of its free space that a process below its reserve may use to catch up: an eighth.
	allowanceShare = 8
	// strandedAfter lets a new leader find out that no majority has room, and disks that fill together report it.
	strandedAfter = time.Second
	// floorEvery paces the checkpoints that drop chunks. Under a policy, the floor rises all the time.
	floorEvery = time.Second
	// announceEvery is the interval between two reports of a proposer, which may be lost.
	announceEvery = time.Second
)

// NewLimiter returns the Limiter of a process, which has room until Set reports otherwise.
func NewLimiter(p Process) *Limiter { return &Limiter{process: p} }

// Set records a measurement of the free space, and whether this process is below its reserve.
func (l *Limiter) Set(free int64, low bool) {
	l.free = free
	l.low = low
	if !low {
		l.hadRoom = true
		l.taken = 0
		l.unusedFrom = 0
		l.stranded = false
	}
	if l.process.Acceptor != nil {
		l.process.Acceptor.SetLow(low)
	}
}

// Low reports whether this process is below its reserve.
func (l *Limiter) Low() bool { return l.low }

// Full reports whether the leader refuses commands because no majority has room.
func (l *Limiter) Full() bool { return l.full }

// Stranded reports whether this process has stopped following the list for lack of space, and so can complete no call.
func (l *Limiter) Stranded() bool { return l.stranded }

// LowDisks returns the members whose disks are nearly full. The leader knows all
// of them. Another server knows only its own disk, because heartbeats name none.
func (l *Limiter) LowDisks() []protocol.Member {
	low := map[protocol.NodeID]bool{l.process.Self.ID: l.low}
	for _, f := range l.process.Followers() {
		low[f.ID] = low[f.ID] || f.Low
	}
	return slices.DeleteFunc(slices.Clone(l.process.AllMembers()), func(x protocol.Member) bool { return !low[x.ID] })
}

// Abstains reports whether the others go on without this process.
func (l *Limiter) Abstains() bool { return health.Space{Low: l.low, Full: l.full}.LeftBehind() }

func (l *Limiter) hasAllowance() bool { return l.taken < l.free/allowanceShare }

// Step handles a message before the cores do. It reports whether the learner or the fetcher may have it.
func (l *Limiter) Step(now protocol.Time, from protocol.Sender, msg protocol.Message) bool {
	limited := l.low && l.process.KeepsEntries()
	switch msg := msg.(type) {
	case *protocol.Heartbeat:
		l.leader = from
		l.full = msg.Full
		if l.full && l.process.Self.Role == protocol.RoleAcceptor { // its leader has no trim point of its own
			l.raiseTrimPoint(msg.Ballot)
		}
		needed := l.full || l.process.Recovery.Active()
		if !limited || needed && (l.hasAllowance() || l.process.List.Applied() >= msg.Decided) {
			l.unusedFrom = 0
		} else if l.unusedFrom == 0 {
			l.unusedFrom = max(now, 1)
		}
		l.stranded = l.unusedFrom != 0 && now.Sub(l.unusedFrom) >= strandedAfter
	case *protocol.HeartbeatAck:
		if msg.Low && l.process.Leading() && l.process.Combined() {
			l.relieve(from.Peer)
		}
	case *protocol.Read:
		if l.full && from.Role == protocol.RoleClient { // a survey, which ends with the answer
			l.announceAt = now
		}
	case *protocol.Accept:
		return !limited || l.full || l.process.Leading()
	case *protocol.Decided:
		bytes := 0
		for _, d := range msg.Decisions {
			if d.Instance > l.process.List.Applied() { // with multicast, it also gets the answers to others
				bytes += len(d.Value) + checkpoints.InstanceCost
			}
		}
		return !limited || l.take(bytes)
	case *protocol.Piece:
		return !limited || l.process.CatchUp.Active() && l.take(len(msg.Data))
	}
	return true
}

// take reports whether a process below its reserve may have data from a peer, and counts it.
func (l *Limiter) take(bytes int) bool {
	if l.process.CatchUp.Paused() || !l.hasAllowance() {
		return false
	}
	l.taken += int64(bytes)
	return true
}

// relieve is what a leading list server does for a member that is below its reserve.
func (l *Limiter) relieve(member protocol.Peer) {
	if floor := l.process.List.Front().Floor; floor > 0 && member != l.process.Self.Peer {
		l.process.Out.SendTo(member, control.Floor{Chunk: floor}.Encode())
	}
	l.raiseTrimPoint(l.process.Ballot())
}

// raiseTrimPoint requests a checkpoint, once in each leadership. A new leader has everything above
// the trim points accepted again, and a member that is behind could not delete these votes.
func (l *Limiter) raiseTrimPoint(leader protocol.Ballot) {
	if l.relieved != leader {
		l.relieved = leader
		l.process.Checkpoints.Request()
	}
}

// announce is what a leading proposer does in place of relieve. Learners report nothing, so the floor goes to
// all that keep the list. Clients get no refusal, so a Heartbeat reports why they wait, and when that ends.
func (l *Limiter) announce(now protocol.Time) {
	due := now >= l.announceAt || l.full != l.announcedFull
	if !due || l.process.Self.Role != protocol.RoleProposer || !l.process.Leading() {
		return
	}
	if floor := l.process.List.Front().Floor; floor > 0 {
		l.process.Out.Send(protocol.GroupAcceptors, control.Floor{Chunk: floor}.Encode())
	}
	if l.full || l.announcedFull {
		l.process.Out.Send(protocol.GroupClients, &protocol.Heartbeat{Ballot: l.process.Ballot(), Full: l.full})
	}
	l.announceAt = now.Add(announceEvery)
	l.announcedFull = l.full
}

// HearFloor lets a process drop the chunks below a trim that it has not applied. A proposer's store
// is not bound, so only its heartbeat has shown that the floor is not that of another cluster (rule 10).
func (l *Limiter) HearFloor(now protocol.Time, from protocol.Sender, floor uint64) {
	if l.low && from == l.leader && now >= l.floorAt && l.process.Retention.DropBelow(floor) {
		l.floorAt = now.Add(floorEvery)
	}
}

// EndTurn pauses or resumes the catch-up, and sends the reports that are due.
func (l *Limiter) EndTurn(now protocol.Time) {
	paused := false
	if l.low && l.process.KeepsEntries() {
		// Below the reserve, the catch-up serves to answer reads while the list stands still, to become able
		// to promise again (rule 14), and to complete the calls that were in flight when the disk filled.
		hasCalls := l.process.Frontend != nil && !l.process.Frontend.Idle()
		wanted := l.full || l.process.Recovery.Active() || l.hadRoom && !l.stranded && hasCalls
		paused = !wanted || !l.hasAllowance()
	}
	l.process.CatchUp.SetPaused(now, paused)
	l.announce(now)
}
