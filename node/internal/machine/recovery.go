package machine

import (
	"time"

	"paxos/acceptor"
	"paxos/internal/core/control"
	"paxos/node/internal/frontend"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// An acceptor whose log was damaged may have lost votes. It votes, but sends no promise
// until it knows that no lost vote can matter any more (rule 14):
//
//  1. Its store has promised a ballot above all that it may have forgotten. Its Nack ends the
//     current leadership, and the other acceptors elect a leader above that ballot without it.
//  2. That leader's phase 1 has found every value that a lost vote helped to choose, and has made
//     it impossible that one is chosen later. After its first heartbeat, a linearizable read
//     therefore returns an instance up to which all such values are decided (rule 12).
//  3. A checkpoint from that instance on replaces the lost votes, like any others (rule 7).
//
// If the log only could not be read, it may turn out to be whole. The acceptor then has all its votes,
// and takes part in step 1, which ends the wait of a majority. The other steps stay the same.
type recovery struct {
	gapped   bool              // the start has found a salvaged log whole, and no leader was heard yet
	regained bool              // the acceptor has its votes again, but step 3 is not done
	read     *frontend.Call    // of step 2; nil: none was begun
	settled  bool              // it was answered
	through  protocol.Instance // its answer
}

// Recovering reports whether this process has yet to finish these steps.
func (m *Machine) Recovering() bool { return m.lacksVotes() || m.recovery.regained }

// lacksVotes reports whether this process's acceptor may have lost votes that matter.
func (m *Machine) lacksVotes() bool { return m.Acceptor != nil && m.Acceptor.Recovering() }

// Regain gives the acceptor the contents of a log that has turned out to be whole, and reports whether it has its votes.
func (m *Machine) Regain(whole *storage.Restored) bool {
	if m.lacksVotes() {
		m.NoteGaps(whole.Gaps)
		m.Acceptor.Regain(acceptor.Restored{Votes: whole.Votes, Pins: whole.Pins}, &m.out)
		m.recovery.regained = !m.lacksVotes()
	}
	return !m.lacksVotes()
}

// NoteGaps takes the gaps in a log that was replayed.
func (m *Machine) NoteGaps(gaps []wal.Gap) {
	m.recovery.gapped = len(gaps) > 0 && m.Acceptor != nil && !m.Recovering()
	if m.Progress != nil {
		m.Progress.SetGaps(gaps)
	}
}

// needsSightings reports whether the peers must keep what they saw of this store before a salvage; see rollback.Own.SetGaps.
func (m *Machine) needsSightings() bool { return m.Recovering() || m.recovery.gapped }

// recover begins the read of step 2 when that is possible.
func (m *Machine) recover() {
	r := &m.recovery
	if r.gapped && m.Acceptor.HeardLeader() {
		r.gapped = false
		m.ReplaceLog() // after a downgrade, release 0.4 would take a gap for lost votes
	}
	if !m.Recovering() || r.settled || !m.Acceptor.HeardLeader() || m.Stranded() || r.read != nil && r.read.Err == nil {
		return
	}
	r.read = frontend.NewCall(nil) // the first one, or the last one was refused because the front end was busy
	m.Frontend.AfterBarrier(r.read, func(protocol.Time) {
		r.settled, r.through = true, m.List.Applied()
		m.requireCheckpoint()
	})
}

// recoveredAt reports whether a checkpoint of instance i ends the recovery.
func (m *Machine) recoveredAt(i protocol.Instance) bool {
	return m.Recovering() && m.recovery.settled && i >= m.recovery.through
}

// requireCheckpoint makes this process write a checkpoint of all that it has applied.
func (m *Machine) requireCheckpoint() {
	m.Checkpoints.Force()
	m.Checkpoints.Request()
}

// ReplaceLog requests a checkpoint after which no start reads the log that was written so far.
func (m *Machine) ReplaceLog() {
	m.requireCheckpoint()
	// A replay begins before the votes that the checkpoint leaves open, so these are written again.
	if m.Acceptor != nil {
		covered := m.List.Applied()
		if m.witness != nil {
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

// askCheckpointsEvery is the interval between two requests of a witness for checkpoints.
const askCheckpointsEvery = 500 * time.Millisecond

// askForCheckpoints makes the other voters write the checkpoints for which a required one of the witness waits.
func (m *Machine) askForCheckpoints(now protocol.Time) {
	if m.witness == nil || m.witness.next == nil || !m.Checkpoints.Requested() || now < m.witness.askAt {
		return
	}
	m.witness.askAt = now.Add(askCheckpointsEvery)
	for _, peer := range m.Peers() {
		m.out.SendTo(peer, control.CheckpointRequest{Target: peer, Through: m.witness.next.applied}.Encode())
	}
}
