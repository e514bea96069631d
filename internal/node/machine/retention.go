package machine

import (
	"paxos/internal/core/control"
	"paxos/internal/node/features"
	"paxos/storage"
)

// retention is one process's part in trims and retention policies: it tracks the floor, below which the store may drop
// the list's chunks. The list applies trims and policies, and package sweep finds the trims that need its chunks.
type retention struct {
	fetchedFloor uint64 // the highest floor of a peer's list; see dropBelow
	clock        ageClock
	newcomers    newcomers
	obsolete     obsolete
}

// retained must be called when the last applied instance has had a trim or a policy.
func (m *Machine) retained() {
	if m.KeepsEntries() { // a checkpoint frees the space, and shows the trim to new processes
		m.RequestCheckpoint()
		m.retention.newcomers.through = m.List.Applied()
	}
}

// trims reports whether the list has had a trim or a policy.
func (m *Machine) trims() bool { return features.Enabled(m.List, control.FeatureRetention) }

// Tidies reports whether the store may have trimmed chunks to drop.
func (m *Machine) Tidies() bool {
	return m.KeepsEntries() && (m.trims() || m.retention.fetchedFloor != 0)
}

// Sweeps reports whether this process determines the trims that need the list's
// chunks. A proposer of the multicast roles has none, so each acceptor does.
func (m *Machine) Sweeps() bool {
	return m.trims() && m.Acceptor != nil && m.KeepsEntries() && (m.Proposer == nil || m.Proposer.Leading())
}

// floor returns the floor for the next checkpoint: the store may drop the chunks below it.
func (m *Machine) floor() uint64 { return max(m.List.Front().Floor, m.retention.fetchedFloor) }

// lacksChunks reports whether the store drops chunks that the applied list still has.
// Its checkpoints are then of no use to a peer that keeps the entries.
func (m *Machine) lacksChunks() bool { return m.retention.fetchedFloor > m.List.Front().Floor }

// raisesFloor reports whether the floor of a peer's list lets this process drop further chunks.
func (m *Machine) raisesFloor(floor uint64) bool { return m.KeepsEntries() && floor > m.floor() }

// dropBelow requires a checkpoint that drops the chunks below the floor of a peer's list, if that is higher.
// This process need not have applied the trim, because a decided trim is never undone.
func (m *Machine) dropBelow(floor uint64) {
	if m.raisesFloor(floor) {
		m.retention.fetchedFloor = floor
		m.Checkpoints.Force()
	}
}

// FirstKept returns the index of the first value that the next checkpoint keeps. It is beyond the front of the list after dropBelow.
func (m *Machine) FirstKept() uint64 {
	l := m.List
	dropped := min(m.retention.fetchedFloor, m.ChunkCount(l.Length()))
	if dropped <= l.Front().Floor {
		return l.Front().First
	}
	return max(l.Front().First, l.View().ValuesBefore(dropped))
}

// NoteDropped restores the effect of dropBelow from the store, after a start. hasMachine is set if the process has a state machine.
func (m *Machine) NoteDropped(stored storage.Images, hasMachine bool) {
	replaced := hasMachine || stored.Newest.Index > 0 // an image lets chunks go without a trim
	if !replaced && stored.Kept > m.List.Front().Floor {
		m.retention.fetchedFloor = stored.Kept
	}
}
