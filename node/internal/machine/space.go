package machine

import (
	"slices"
	"time"

	"paxos/internal/core/control"
	"paxos/internal/core/health"
	"paxos/node/internal/checkpoints"
	"paxos/protocol"
)

// space keeps a process that is below its reserve from storing values. Its acceptor abstains by itself.
//
// Invariant: such a process applies only what it may have to vote for, and what fits its allowance. So it falls behind
// instead of filling its disk, and can still vote on a trim. docs/internals/protocol.md#full-disks gives the argument.
type space struct {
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

// SetSpace records a measurement of the free space, and whether this process is below its reserve.
func (m *Machine) SetSpace(free int64, low bool) {
	s := &m.space
	s.free = free
	s.low = low
	if !low {
		s.hadRoom = true
		s.taken = 0
		s.unusedFrom = 0
		s.stranded = false
	}
	if m.Acceptor != nil {
		m.Acceptor.SetLow(low)
	}
}

// DiskLow reports whether this process is below its reserve.
func (m *Machine) DiskLow() bool { return m.space.low }

// Full reports whether the leader refuses commands because no majority has room.
func (m *Machine) Full() bool { return m.space.full }

// Stranded reports whether this process has stopped following the list for lack of space, and so can complete no call.
func (m *Machine) Stranded() bool { return m.space.stranded }

// LowDisks returns the members whose disks are nearly full. The leader knows all
// of them. Another server knows only its own disk, because heartbeats name none.
func (m *Machine) LowDisks() []protocol.Member {
	low := map[protocol.NodeID]bool{m.Self.ID: m.space.low}
	for _, f := range m.Followers() {
		low[f.ID] = low[f.ID] || f.Low
	}
	return slices.DeleteFunc(slices.Clone(m.AllMembers()), func(x protocol.Member) bool { return !low[x.ID] })
}

// abstains reports whether the others go on without this process.
func (s *space) abstains() bool { return health.Space{Low: s.low, Full: s.full}.LeftBehind() }

func (s *space) hasAllowance() bool { return s.taken < s.free/allowanceShare }

// step handles a message before the cores do. It reports whether the learner or the fetcher may have it.
func (s *space) step(now protocol.Time, m *Machine, from protocol.Sender, msg protocol.Message) bool {
	limited := s.low && m.KeepsEntries()
	switch msg := msg.(type) {
	case *protocol.Heartbeat:
		s.leader = from
		s.full = msg.Full
		if s.full && m.Self.Role == protocol.RoleAcceptor { // its leader has no trim point of its own
			s.raiseTrimPoint(m, msg.Ballot)
		}
		needed := s.full || m.Recovery.Active()
		if !limited || needed && (s.hasAllowance() || m.List.Applied() >= msg.Decided) {
			s.unusedFrom = 0
		} else if s.unusedFrom == 0 {
			s.unusedFrom = max(now, 1)
		}
		s.stranded = s.unusedFrom != 0 && now.Sub(s.unusedFrom) >= strandedAfter
	case *protocol.HeartbeatAck:
		if msg.Low && m.Leading() && m.Combined() {
			s.relieve(m, from.Peer)
		}
	case *protocol.Read:
		if s.full && from.Role == protocol.RoleClient { // a survey, which ends with the answer
			s.announceAt = now
		}
	case *protocol.Accept:
		return !limited || s.full || m.Leading()
	case *protocol.Decided:
		bytes := 0
		for _, d := range msg.Decisions {
			if d.Instance > m.List.Applied() { // with multicast, it also gets the answers to others
				bytes += len(d.Value) + checkpoints.InstanceCost
			}
		}
		return !limited || s.take(m, bytes)
	case *protocol.Piece:
		return !limited || m.CatchUp.Active() && s.take(m, len(msg.Data))
	}
	return true
}

// take reports whether a process below its reserve may have data from a peer, and counts it.
func (s *space) take(m *Machine, bytes int) bool {
	if m.CatchUp.Paused() || !s.hasAllowance() {
		return false
	}
	s.taken += int64(bytes)
	return true
}

// relieve is what a leading list server does for a member that is below its reserve.
func (s *space) relieve(m *Machine, member protocol.Peer) {
	if floor := m.List.Front().Floor; floor > 0 && member != m.Self.Peer {
		m.out.SendTo(member, control.Floor{Chunk: floor}.Encode())
	}
	s.raiseTrimPoint(m, m.Ballot())
}

// raiseTrimPoint requests a checkpoint, once in each leadership. A new leader has everything above
// the trim points accepted again, and a member that is behind could not delete these votes.
func (s *space) raiseTrimPoint(m *Machine, leader protocol.Ballot) {
	if s.relieved != leader {
		s.relieved = leader
		m.Checkpoints.Request()
	}
}

// announce is what a leading proposer does in place of relieve. Learners report nothing, so the floor goes to
// all that keep the list. Clients get no refusal, so a Heartbeat reports why they wait, and when that ends.
func (s *space) announce(now protocol.Time, m *Machine) {
	due := now >= s.announceAt || s.full != s.announcedFull
	if !due || m.Self.Role != protocol.RoleProposer || !m.Leading() {
		return
	}
	if floor := m.List.Front().Floor; floor > 0 {
		m.out.Send(protocol.GroupAcceptors, control.Floor{Chunk: floor}.Encode())
	}
	if s.full || s.announcedFull {
		m.out.Send(protocol.GroupClients, &protocol.Heartbeat{Ballot: m.Ballot(), Full: s.full})
	}
	s.announceAt = now.Add(announceEvery)
	s.announcedFull = s.full
}

// hearFloor lets a process drop the chunks below a trim that it has not applied. A proposer's store
// is not bound, so only its heartbeat has shown that the floor is not that of another cluster (rule 10).
func (s *space) hearFloor(now protocol.Time, m *Machine, from protocol.Sender, floor uint64) {
	if s.low && from == s.leader && now >= s.floorAt && m.Retention.DropBelow(floor) {
		s.floorAt = now.Add(floorEvery)
	}
}

// endTurn pauses or resumes the catch-up. Below the reserve, it serves to answer reads while the list
// stands still, to become able to promise again (rule 14), and to complete the calls that were in flight when the disk filled.
func (s *space) endTurn(now protocol.Time, m *Machine) {
	paused := false
	if s.low && m.KeepsEntries() {
		hasCalls := m.Frontend != nil && !m.Frontend.Idle()
		wanted := s.full || m.Recovery.Active() || s.hadRoom && !s.stranded && hasCalls
		paused = !wanted || !s.hasAllowance()
	}
	m.CatchUp.SetPaused(now, paused)
}
