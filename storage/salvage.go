package storage

import (
	"errors"
	"fmt"

	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/wal"
)

// A store whose log is damaged after the checkpoint has lost promises and votes, and cannot tell
// which. It may still be opened (Options.Salvage), because of two invariants (rule 14):
//
//  1. No ballot in the log is more than promiseReach rounds above the promise in the database. So the
//     salvaged store can promise a ballot above all that it has forgotten. Peers could not supply
//     such a bound: a candidate may hold a promise for a ballot that no peer has seen.
//  2. The transaction that skips the damage also marks the store as recovering, and the mark stays
//     until a checkpoint has replaced all votes that may be lost (Checkpoint.Recovered).

// promiseReach is the distance of invariant 1. A commit writes
// to the database only once in this many elections without a checkpoint.
const promiseReach = 100

// coverPromise keeps invariant 1 before a batch with ballot b is written.
func (s *Store) coverPromise(b protocol.Ballot) error {
	if b.Round <= s.promisedRound.Load()+promiseReach {
		return nil
	}
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	if s.last.Promised.Less(b) { // a checkpoint may have been faster
		next := s.last
		next.Promised = b
		if err := s.writeState(fmt.Sprintf("record the promise of ballot %s", b), next); err != nil {
			return err
		}
		s.promisedAhead = b
	}
	return nil
}

// writeState replaces the state of the last checkpoint, and nothing else. The caller holds databaseMu.
func (s *Store) writeState(doing string, next state) error {
	err := s.update(doing, func(tx kv.Tx) error { return put(tx, BucketMeta, []byte(KeyState), next.encode()) })
	if err == nil {
		s.setLast(next)
	}
	return err
}

// setLast records the state that is durable in the database.
func (s *Store) setLast(st state) {
	s.last = st
	s.promisedRound.Store(st.Promised.Round)
}

// salvage opens a store whose log was refused because of damage. Until its last
// step, the checkpoint still points before the damage, and a crash leads here again.
func (s *Store) salvage(log wal.Options, r *replayedState, damage error) (_ Restored, err error) {
	if s.log, err = wal.Salvage(log, s.last.Covers, r.record); errors.Is(err, wal.ErrCorrupt) {
		return Restored{}, damage
	} else if err != nil {
		return Restored{}, err
	}
	next := s.last
	next.Covers = s.log.End()
	if s.identity.Role.Votes() {
		// No proposer has the incarnation 0 in practice, and it would not matter: this is only a promise.
		r.Promised = protocol.Ballot{Round: max(r.Promised.Round, s.last.Promised.Round+promiseReach) + 1, Proposer: s.identity.ID}
		r.Recovering, next.recovering = true, true
	}
	restored := r.done(wal.Report{End: next.Covers})
	restored.Salvaged = damage

	clear(r.valuePositions) // replay will begin after them, so all votes are written again
	if err := s.indexVotes(r, restored.Votes); err != nil {
		return Restored{}, err
	}
	next.Promised, next.Round, next.bindings = restored.Promised, restored.Round, protocol.NewStoreBindings(restored.Pins).List()
	return restored, s.writeState("continue after the damage in the log", next)
}

// SyncEnd makes the recorded end of the log durable; see wal.Log.SyncEnd. An error is permanent (rule 9).
func (s *Store) SyncEnd() error {
	if err := s.firstErr.get(); err != nil {
		return err
	}
	if err := s.log.SyncEnd(); err != nil {
		return s.fail("record the end of the log", err)
	}
	return nil
}
