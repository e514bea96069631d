package machine

import (
	"paxos/protocol"
)

// Invariant: a message that waits for the disk relies only on what has reached the log (rule 1).
//
// A start may restore more than that, because a checkpoint does not wait for the records in flight,
// and a damaged page of the database can still undo that checkpoint. So the promise and the bindings
// are logged again. The round need not be: each election logs a higher one. Votes are restored from the log.

// logRestored keeps the invariant. It must follow everything in a turn that may hold a message.
// It does not write at the start, because each write takes an older copy closer to its sightings (package gate).
func (m *Machine) logRestored() {
	if m.unlogged && m.out.LastHeld() != nil {
		m.logState()
	}
}

// logState logs the promise and the bindings.
func (m *Machine) logState() {
	m.unlogged = false
	if promised := m.Promised(); !promised.IsZero() {
		m.out.Persist([]protocol.Record{&protocol.Promised{Ballot: promised}})
	}
	for _, binding := range m.Pins.List() {
		m.out.Persist([]protocol.Record{&protocol.StoreBound{Pin: binding}})
	}
}

// ReplaceLog requests a checkpoint after which no start reads the log that was written so far.
func (m *Machine) ReplaceLog() {
	m.Checkpoints.Require(m.List.Applied())
	// A replay begins before the votes that the checkpoint leaves open, so these are written again.
	if m.Acceptor != nil {
		covered := m.List.Applied()
		if m.Witness != nil {
			covered = m.Checkpoints.Last()
		}
		for _, vote := range m.Acceptor.VotesAbove(covered) {
			m.out.Persist([]protocol.Record{&protocol.Voted{Vote: vote}})
		}
	}
	// A replay also begins at the marker of a batch, and that of the last one may be damaged.
	// So a further batch repeats something that the store has.
	m.logState()
}
