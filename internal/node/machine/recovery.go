package machine

import (
	"paxos/acceptor"
	"paxos/internal/node/frontend"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// recovery is the state of an acceptor whose log was damaged, and which may have lost
// votes. It votes, but sends no promise until it knows that no lost vote can matter any more (rule 14):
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

// Recovering reports whether this process has yet to finish the steps of a recovery.
func (m *Machine) Recovering() bool { return m.lacksVotes() || m.recovery.regained }

// lacksVotes reports whether this process's acceptor may have lost votes that matter.
func (m *Machine) lacksVotes() bool {
	return m.Acceptor != nil && m.Acceptor.Recovering()
}

// RegainVotes gives the acceptor the contents of a log that has turned out to be whole, and reports whether it has its votes.
func (m *Machine) RegainVotes(whole *storage.Restored) bool {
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

// takeGap accepts a log with gaps once a leader was heard. The store then reports its progress again; see needsSightings.
func (m *Machine) takeGap() {
	if m.recovery.gapped && m.Acceptor.HeardLeader() {
		m.recovery.gapped = false
	}
}

// needsSightings reports whether the peers must keep what they saw of this store before a salvage; see gate.Own.SetGaps.
func (m *Machine) needsSightings() bool { return m.Recovering() || m.recovery.gapped }

// beginRecoveryRead begins the read of step 2 when that is possible. The process must be able to follow the list.
func (m *Machine) beginRecoveryRead() {
	inFlight := m.recovery.read != nil && m.recovery.read.Err == nil
	if !m.Recovering() || m.recovery.settled || !m.Acceptor.HeardLeader() || inFlight {
		return
	}
	m.recovery.read = frontend.NewCall(nil) // the first one, or the last one was refused because the front end was busy
	m.Frontend.AfterBarrier(m.recovery.read, func(protocol.Time) {
		m.recovery.settled = true
		m.recovery.through = m.List.Applied() // the barrier has waited until the answer was applied
		m.Checkpoints.Require(m.recovery.through)
	})
}

// recoveryEndsAt reports whether a checkpoint of instance i ends the recovery.
func (m *Machine) recoveryEndsAt(i protocol.Instance) bool {
	return m.Recovering() && m.recovery.settled && i >= m.recovery.through
}

// endRecovery must be called when such a checkpoint is durable. It replaces the
// votes that may have been lost, so the acceptor may promise again (rule 14).
func (m *Machine) endRecovery() {
	m.Acceptor.Recovered()
	m.recovery.regained = false
}
