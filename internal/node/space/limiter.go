package space

import (
	"time"

	"paxos/internal/core/control"
	"paxos/internal/core/health"
	"paxos/protocol"
)

// Observation is what a Limiter knows about its process.
type Observation struct {
	Self         protocol.Peer
	KeepsEntries bool
	Leading      bool
	Combined     bool            // it is a proposer and an acceptor, as a list server is
	Ballot       protocol.Ballot // of its proposer
	Applied      protocol.Instance
	Floor        uint64 // of its list; see list.Front
	Recovering   bool   // its acceptor may have lost votes (rule 14)
	Installing   bool   // it fetches a peer's checkpoint
	HasCalls     bool   // its front end is not idle
}

// Decision is what a process must do about a message.
type Decision struct {
	HasRoom    bool // the learner or the fetcher may have it
	Checkpoint bool // the process must request one
}

// Limiter limits what one process stores while it is short of space, and helps other processes out of that state.
// The zero Limiter has room until Set reports otherwise.
type Limiter struct {
	low     bool  // this process's disk is nearly full
	hadRoom bool  // at some time since the start
	free    int64 // bytes, at the last measurement
	taken   int64 // bytes of decisions and checkpoints from peers since it became low
	paused  bool  // the last result of EndTurn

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
	// InstanceCost is the cost of an instance in addition to its value, in
	// bytes. Because of it, even no-ops eventually lead to a checkpoint.
	InstanceCost = 128
	// allowanceShare is the part of its free space that a process below its reserve may use to catch up: an eighth.
	allowanceShare = 8
	// strandedAfter lets a new leader find out that no majority has room, and disks that fill together report it.
	strandedAfter = time.Second
	// floorEvery paces the checkpoints that drop chunks. Under a policy, the floor rises all the time.
	floorEvery = time.Second
	// announceEvery is the interval between two reports of a proposer, which may be lost.
	announceEvery = time.Second
)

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
}

// Low reports whether this process is below its reserve.
func (l *Limiter) Low() bool { return l.low }

// Full reports whether the leader refuses commands because no majority has room.
func (l *Limiter) Full() bool { return l.full }

// Stranded reports whether this process has stopped following the list for lack of space, and so can complete no call.
func (l *Limiter) Stranded() bool { return l.stranded }

// Abstains reports whether the others go on without this process.
func (l *Limiter) Abstains() bool { return health.Space{Low: l.low, Full: l.full}.LeftBehind() }

func (l *Limiter) hasAllowance() bool { return l.taken < l.free/allowanceShare }

// Step handles a message before the cores do.
func (l *Limiter) Step(now protocol.Time, from protocol.Sender, msg protocol.Message, o Observation, out *protocol.Output) Decision {
	d := Decision{HasRoom: true}
	limited := l.low && o.KeepsEntries
	switch msg := msg.(type) {
	case *protocol.Heartbeat:
		l.leader = from
		l.full = msg.Full
		if l.full && o.Self.Role == protocol.RoleAcceptor { // its leader has no trim point of its own
			d.Checkpoint = l.raisesTrimPoint(msg.Ballot)
		}
		needed := l.full || o.Recovering
		if !limited || needed && (l.hasAllowance() || o.Applied >= msg.Decided) {
			l.unusedFrom = 0
		} else if l.unusedFrom == 0 {
			l.unusedFrom = max(now, 1)
		}
		l.stranded = l.unusedFrom != 0 && now.Sub(l.unusedFrom) >= strandedAfter
	case *protocol.HeartbeatAck:
		if msg.Low && o.Leading && o.Combined { // a leading list server relieves that member
			if o.Floor > 0 && from.Peer != o.Self {
				out.SendTo(from.Peer, control.Floor{Chunk: o.Floor}.Encode())
			}
			d.Checkpoint = l.raisesTrimPoint(o.Ballot)
		}
	case *protocol.Read:
		if l.full && from.Role == protocol.RoleClient { // a survey, which ends with the answer
			l.announceAt = now
		}
	case *protocol.Accept:
		d.HasRoom = !limited || l.full || o.Leading
	case *protocol.Decided:
		bytes := 0
		for _, decision := range msg.Decisions {
			if decision.Instance > o.Applied { // with multicast, it also gets the answers to others
				bytes += len(decision.Value) + InstanceCost
			}
		}
		d.HasRoom = !limited || l.take(bytes)
	case *protocol.Piece:
		d.HasRoom = !limited || o.Installing && l.take(len(msg.Data))
	}
	return d
}

// take reports whether a process below its reserve may have data from a peer, and counts it.
func (l *Limiter) take(bytes int) bool {
	if l.paused || !l.hasAllowance() {
		return false
	}
	l.taken += int64(bytes)
	return true
}

// raisesTrimPoint reports that a checkpoint is due, once in each leadership. A new leader has everything above
// the trim points accepted again, and a member that is behind could not delete these votes.
func (l *Limiter) raisesTrimPoint(leader protocol.Ballot) bool {
	due := l.relieved != leader
	l.relieved = leader
	return due
}

// announce is what a leading proposer does for members that are below their reserve. Learners report nothing, so the floor goes to
// all that keep the list. Clients get no refusal, so a Heartbeat reports why they wait, and when that ends.
func (l *Limiter) announce(now protocol.Time, o Observation, out *protocol.Output) {
	due := now >= l.announceAt || l.full != l.announcedFull
	if !due || o.Self.Role != protocol.RoleProposer || !o.Leading {
		return
	}
	if o.Floor > 0 {
		out.Send(protocol.GroupAcceptors, control.Floor{Chunk: o.Floor}.Encode())
	}
	if l.full || l.announcedFull {
		out.Send(protocol.GroupClients, &protocol.Heartbeat{Ballot: o.Ballot, Full: l.full})
	}
	l.announceAt = now.Add(announceEvery)
	l.announcedFull = l.full
}

// TakesFloor reports whether a process must drop the chunks below a higher floor, although it has not applied the trim. A proposer's
// store is not bound, so only its heartbeat has shown that the floor is not that of another cluster (rule 10).
func (l *Limiter) TakesFloor(now protocol.Time, from protocol.Sender) bool {
	if !l.low || from != l.leader || now < l.floorAt {
		return false
	}
	l.floorAt = now.Add(floorEvery)
	return true
}

// EndTurn sends the reports that are due, and reports whether the catch-up must pause.
func (l *Limiter) EndTurn(now protocol.Time, o Observation, out *protocol.Output) (paused bool) {
	l.paused = false
	if l.low && o.KeepsEntries {
		// Below the reserve, the catch-up serves to answer reads while the list stands still, to become able
		// to promise again (rule 14), and to complete the calls that were in flight when the disk filled.
		wanted := l.full || o.Recovering || l.hadRoom && !l.stranded && o.HasCalls
		l.paused = !wanted || !l.hasAllowance()
	}
	l.announce(now, o, out)
	return l.paused
}

// Remedy is the advice for a list that fills its disks.
const Remedy = "drop old values with paxos trim or paxos retention, or free space"
