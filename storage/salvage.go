package storage

import (
	"errors"

	"paxos/internal/folder/diskread"
	"paxos/protocol"
	"paxos/wal"
)

// A store whose log is damaged after the checkpoint has lost promises and votes, and cannot tell
// which. It may still be opened (Options.Salvage), because of two invariants (rule 14):
//
//  1. The salvaged store promises a ballot above all that it has forgotten. So the store of a
//     voter is salvaged only if it has a proven bound; see bound.go.
//  2. The transaction that skips the damage also marks the store as recovering, and the mark stays
//     until a checkpoint has replaced all votes that may be lost (Checkpoint.Recovered). If that
//     transaction is undone, the replay meets the damage again, or the gap that wal.Salvage leaves.
//
// Blocks that could not be read are not skipped for good, so they need no mark; see unread.go.

// salvage opens a store whose log was refused because of damage. Until its last
// step, the checkpoint still points before the damage, and a crash leads here again.
func (s *Store) salvage(log wal.Options, r *Replay, damage error) (_ Restored, err error) {
	if s.files.identity.Role.Votes() && !s.bound.proven {
		return Restored{}, s.bound.refuseSalvage(damage)
	}
	r.salvaged = true // the promise of an earlier salvage may be among the lost records
	if s.log.Log, err = wal.Salvage(log, r.covers, r.Record); errors.Is(err, wal.ErrCorrupt) {
		return Restored{}, damage
	} else if err != nil {
		return Restored{}, err
	}
	end := s.log.End()
	if s.files.identity.Role.Votes() {
		r.Promised = s.bound.salvageBallot(r.Promised, s.files.identity.ID)
		r.Recovering = true
	}
	restored := r.Done(wal.Report{End: end})
	restored.Salvaged = damage // Store.Learned stays at the checkpoint, so the caller records the decisions again

	if err := s.bound.keep(s.files, restored.Promised); err != nil {
		return Restored{}, err
	}
	clear(r.valuePositions) // replay will begin after them, so all votes are written again
	if err := s.indexVotes(r, restored.Votes); err != nil {
		return Restored{}, err
	}
	if s.files.identity.Role.Votes() { // a start that can read the whole log must find this promise, too
		var b Batch
		b.Add(&protocol.Promised{Ballot: restored.Promised})
		if err := s.Commit(&b); err != nil {
			return Restored{}, err
		}
	}
	s.Notes.countRepair()
	return restored, s.DB.skipDamage(restored)
}

// skipDamage is the last step of a salvage: it moves the start of the replay to the end of the salvaged log.
func (d *Database) skipDamage(restored Restored) error {
	damage := restored.Salvaged
	d.salvagedAt = restored.Log.End
	next := d.last
	if d.files.identity.Role.Votes() {
		next.recovering = next.recovering || !diskread.IsBadBlock(damage)
		d.unread = diskread.IsBadBlock(damage) || d.log.Unread()
	}
	next.Covers = d.salvagedAt
	next.Promised = restored.Promised
	next.Round = restored.Round
	next.bindings = protocol.NewStoreBindings(restored.Pins).List()
	if d.unread {
		d.keepUnread(&next)
	}
	if err := d.writeState("continue after the damage in the log", next); err != nil || d.unread {
		return err
	}
	return d.releaseJournal()
}

// SyncEnd makes the recorded end of the log durable; see wal.Log.SyncEnd. An error is permanent (rule 9).
func (s *Store) SyncEnd() error {
	if err := s.firstErr.get(); err != nil {
		return err
	}
	if err := s.log.SyncEnd(); err != nil {
		return s.firstErr.fail("record the end of the log", err)
	}
	return nil
}
