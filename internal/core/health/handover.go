package health

import (
	"slices"
	"time"

	"paxos/protocol"
)

// Reason is why the leadership moves although the leader runs. Apart from these, package
// proposer ends the leadership of a member that may not keep it: a removed one, or a witness.
type Reason string

// The reasons for a hand-over.
const (
	Stay Reason = "" // there is none

	Stopping  Reason = "stop"     // the leader shuts down cleanly
	Requested Reason = "transfer" // see Offer
	Outranked Reason = "priority" // see Member.Claims

	DiskHangs    Reason = "disk"          // see Member.Resigns, also for the next four
	MachineHangs Reason = "state machine" // one command or snapshot takes too long
	Lagging      Reason = "behind"        // the state machine stays behind, or a hang goes on
	NoRoom       Reason = "space"         // the leader is below its reserve
	Isolated     Reason = "reach"         // it reaches no majority with room
	Limping      Reason = "slow"          // see Member.Relieve
)

// Planned reports whether nothing is wrong with the leader, so that the hand-over must raise no alert.
func (r Reason) Planned() bool { return r == Stopping || r == Requested || r == Outranked }

// Successors describes the other members to a leader.
type Successors struct {
	Any      bool            // one of them may lead
	Fit      bool            // one of them reports that it is fit
	WithRoom protocol.NodeID // the nearest one that is fit, and above its reserve; 0: none
	Silent   protocol.Tally  // the voters that do not answer
}

// resignation keeps a leader from resigning too often.
type resignation struct {
	forHang   bool          // it has resigned because of the hang that still lasts
	forRoomAt protocol.Time // when it last resigned for NoRoom; 0: never

	tried  []protocol.Tally // the silent voters of each leader that was Isolated, since appends are refused
	fullAt protocol.Time    // when they were last refused
}

// watch ends an episode of refused appends. That takes a while, because each new leader begins without a refusal.
func (r *resignation) watch(now protocol.Time, s Space) {
	if s.Full {
		r.fullAt = now
	}
	if now.Sub(r.fullAt) > fullPause {
		r.tried = nil
	}
}

// try records a hand-over because of these silent voters, and reports whether it is the first.
func (r *resignation) try(now protocol.Time, silent protocol.Tally) bool {
	if silent == 0 || slices.Contains(r.tried, silent) {
		return false
	}
	r.tried = append(r.tried, silent)
	r.fullAt = now
	return true
}

// Resigned records that the leader has announced an unplanned hand-over, so no
// operator has chosen its successor. silent is its Successors.Silent if it was Isolated.
func (m *Member) Resigned(now protocol.Time, silent protocol.Tally) {
	m.office = office{}
	m.resignation.try(now, silent)
}

// These are the pauses after NoRoom, for a successor that cannot win. While appends are refused anyway, there is no hurry.
const (
	noRoomPause = time.Second
	fullPause   = 15 * time.Second
)

// Resigns returns why this server, which has won an election, must hand over now, and to
// whom; 0: to any other. established is false while it still recovers the earlier instances.
func (m *Member) Resigns(now protocol.Time, established bool, s Successors) (why Reason, to protocol.NodeID) {
	r, hang := &m.resignation, m.hangs.cause
	pause := noRoomPause
	if m.seen.Space.Full {
		pause = fullPause
	}
	switch {
	case m.seen.Space.Low && s.WithRoom != 0 && (r.forRoomAt == 0 || now.Sub(r.forRoomAt) >= pause):
		r.forRoomAt = max(now, 1)
		return NoRoom, s.WithRoom // by name, or another server without room could win
	case m.seen.Space.Full && s.WithRoom != 0 && r.try(now, s.Silent):
		// Members without room keep it in office. The successor may reach the silent ones, unless they are down.
		return Isolated, s.WithRoom
	case !m.HandOver || !established:
	case hang != Stay && !r.forHang && s.Any:
		// Any other server may do better. But a command may make all state machines hang, so this happens once for each hang.
		r.forHang = true
		return hang, 0
	case (hang != Stay || m.hangs.behind) && !m.Paused(now) && s.Fit:
		m.limp.pause(now) // the successor may be unable to win, or fall behind in turn
		return Lagging, 0
	}
	return Stay, 0
}

// MayResign reports whether Resigns may have a reason once some time has passed.
func (m *Member) MayResign(d Disk, s Successors) bool {
	pending := d.Log.Pending || m.seen.machineWork().Pending
	return m.seen.Space.Low && s.WithRoom != 0 || m.HandOver && !m.resignation.forHang && pending && s.Any
}
