package machine

import (
	"slices"
	"time"

	"paxos/node/internal/links"
	"paxos/protocol"
)

// Invariant: a member gets a role only after it has stated that it can fill the role. Only the member knows that.
//
//   - It requests its vote once its state machine has applied a list that was up to date.
//   - It asks for the leadership, or confirms a transfer (transfer.go), only while it is fit.
//
// An election is the exception, because any leader is better than none. There, a server that is
// not fit lets a fit one go first, and hands over if it wins nevertheless. Only liveness depends on all this.

// fitness determines how far the caller's state machine is behind the list. It measures
// that in time, because a command may take a microsecond or a second.
type fitness struct {
	machineAt func() uint64 // nil: there is no state machine
	hangs     bool          // the disk or the state machine; set by Leadership

	reached listMark // the last one that the machine has applied; zero: none since the start, or since a fetched checkpoint
	next    listMark // the one that it works towards
}

// listMark is the length of a list that was up to date at a time.
type listMark struct {
	length uint64
	at     protocol.Time
}

// listCurrentAt returns when the list was last known to be up to date; 0: never.
func (m *Machine) listCurrentAt() protocol.Time { return max(m.caughtUpAt, m.FreshAt()) }

// measureFitness runs in each turn.
func (m *Machine) measureFitness(now protocol.Time) {
	f := &m.fitness
	current := listMark{length: m.List.Length(), at: m.listCurrentAt()}
	switch {
	case f.machineAt != nil && m.install.active: // an image may follow, which the machine must restore
		f.reached = listMark{}
		f.next = listMark{}
	case f.machineAt == nil || f.machineAt() >= current.length:
		f.reached = current
		f.next = current
	case f.next.at == 0 || f.machineAt() >= f.next.length:
		f.reached = f.next
		f.next = current
	}
	if m.Links != nil {
		// Without a leader no list is known to be up to date, so its last heartbeat is the measure.
		listLags := m.trust.heardAt.Sub(current.at) > caughtUpWithin
		m.Proposer.DelayCandidacy((listLags || !m.keepsUp()) && m.hasFitSuccessor(now))
	}
}

// restored reports whether the state machine has applied a list that was up to date.
func (f *fitness) restored() bool { return f.reached.at != 0 }

// machineLags reports whether the state machine may lack commands that the list has had for longer than limit.
// The time stands still without a leader, so an election does not change the result.
func (m *Machine) machineLags(limit time.Duration) bool {
	f := &m.fitness
	return f.machineAt != nil && (!f.restored() || m.listCurrentAt().Sub(f.reached.at) > limit)
}

// keepsUp reports whether the disk and the state machine keep up with the list.
func (m *Machine) keepsUp() bool { return !m.fitness.hangs && !m.machineLags(caughtUpWithin) }

// fit reports whether this server could lead, and serve its callers at once. After a second
// without a leader no server is fit, so from then on none delays its candidacy for another.
func (m *Machine) fit(now protocol.Time) bool {
	at := m.listCurrentAt()
	return at != 0 && now.Sub(at) <= caughtUpWithin && m.keepsUp() && m.mayLead(m.self.ID)
}

// mayLead reports whether a server votes, and is not a witness.
func (m *Machine) mayLead(id protocol.NodeID) bool {
	members := m.List.Members()
	return protocol.HasMember(members.FullVoters(), id)
}

// hasFitSuccessor reports whether another server, apart from the last leader, reports that it is fit.
func (m *Machine) hasFitSuccessor(now protocol.Time) bool {
	return slices.ContainsFunc(m.Links.All(), func(l *links.Link) bool {
		return l.Last.Fit && m.Links.Measures(l) && !l.Silent(now) && l.ID != m.trust.leader.Proposer
	})
}
