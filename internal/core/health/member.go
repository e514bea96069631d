package health

import (
	"time"

	"paxos/protocol"
)

// Config configures a Member. node.Options describes the fields.
type Config struct {
	ID          protocol.NodeID
	Priority    uint32
	HandOver    bool
	ElectionMax time.Duration
}

// Observation is what a member knows of itself at the end of a turn. A time of 0 means never.
type Observation struct {
	Applied    protocol.Instance
	Length     uint64        // of its list
	CurrentAt  protocol.Time // when that list was last known to be up to date
	HeardAt    protocol.Time // the last heartbeat of a leader
	Installing bool          // it fetches a checkpoint

	HasMachine bool
	MachineAt  uint64 // entries that the state machine has applied

	MayLead bool // it votes, and is not a witness
	Space   Space
}

// Space is the state of the disks' reserves.
type Space struct {
	Low  bool // this member is below its reserve
	Full bool // the leader refuses appends for lack of space
}

// LeftBehind reports whether the others go on with values that this member cannot store.
func (s Space) LeftBehind() bool { return s.Low && !s.Full }

// Member judges one process of any role. It is not safe for concurrent use.
type Member struct {
	Config
	seen Observation

	// The lag of the state machine is measured in time, because a command may take a microsecond or a second.
	reached listMark // the last one that the machine has applied; zero: none since the start, or since a fetched checkpoint
	next    listMark // the one that it works towards

	hangs       hangs
	speed       speed
	resignation resignation
	claim       claim
	limp        limp
	office      office
	promotion   promotion
}

// listMark is the length of a list that was up to date at a time.
type listMark struct {
	length uint64
	at     protocol.Time
}

// caughtUpWithin is how recently a member must have been caught up to get a role.
const caughtUpWithin = time.Second

// Recent reports whether a member that was caught up at the given time still counts as such.
func Recent(now, at protocol.Time) bool { return at != 0 && now.Sub(at) <= caughtUpWithin }

// Observe must be called in each turn.
func (m *Member) Observe(o Observation) {
	m.seen = o
	current := listMark{length: o.Length, at: o.CurrentAt}
	switch {
	case o.HasMachine && o.Installing: // an image may follow, which the machine must restore
		m.reached = listMark{}
		m.next = listMark{}
	case !o.HasMachine || o.MachineAt >= current.length:
		m.reached = current
		m.next = current
	case m.next.at == 0 || o.MachineAt >= m.next.length:
		m.reached = m.next
		m.next = current
	}
}

// restored reports whether the state machine has applied a list that was up to date.
func (m *Member) restored() bool { return m.reached.at != 0 }

// machineLags reports whether the state machine may lack commands that the list has had for longer than limit.
// The time stands still without a leader, so an election does not change the result.
func (m *Member) machineLags(limit time.Duration) bool {
	return m.seen.HasMachine && (!m.restored() || m.seen.CurrentAt.Sub(m.reached.at) > limit)
}

// keepsUp reports whether the disk and the state machine keep up with the list.
func (m *Member) keepsUp() bool {
	return m.hangs.cause == Stay && m.Stall() == OK && !m.machineLags(caughtUpWithin) && !m.seen.Space.LeftBehind()
}

// Fit reports whether this server could lead, and serve its callers at once. After a second
// without a leader no server is fit, so from then on none delays its candidacy for another.
func (m *Member) Fit(now protocol.Time) bool {
	return Recent(now, m.seen.CurrentAt) && m.keepsUp() && m.seen.MayLead
}

// Eager reports whether this server may ask for the leadership. Without room, it would have to pass it on again.
func (m *Member) Eager(now protocol.Time) bool { return m.Fit(now) && !m.seen.Space.Low }

// DelaysCandidacy reports whether this server lets the others go first in an election.
func (m *Member) DelaysCandidacy(otherIsFit bool) bool {
	// Without a leader no list is known to be up to date, so its last heartbeat is the measure.
	listLags := m.seen.HeardAt.Sub(m.seen.CurrentAt) > caughtUpWithin
	return m.seen.Space.LeftBehind() || otherIsFit && (listLags || !m.keepsUp())
}
