package inspect

import (
	"errors"
	"fmt"

	"paxos/internal/folder/format"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// State is the state of a store.
type State struct {
	// Saved is the state record of the checkpoint. HasSaved is false if it could not be read.
	Saved    storage.StateRecord
	HasSaved bool
	// Restored is the checkpoint with the log replayed on top: the state in which
	// the node would start. If the store is damaged, it contains what could be read.
	// Its Learned also has the votes for which this store was the only voter.
	Restored storage.Restored
	// List is the list of the checkpoint without its
	// chunks, nil if there is none or it cannot be read.
	List         *list.State
	SessionsOnly bool // the list has only sessions, no entries, as in a proposer
	// Known is List with the decisions in the log applied: all that the store
	// knows to be decided. It has the chunks that these complete. It is nil if List is.
	Known *list.State
	// Images are the images of a program's own state machine, if
	// it has one. The chunks below Images.Kept may be missing.
	Images storage.Images
	at     places

	logDamaged bool // the replay has not reached the end of the log
}

// places are the offsets of the values of the bucket meta in the database file.
type places struct{ state, images int64 }

// State returns the state of the store, which it reads once. It never returns nil; see Err.
func (f *Folder) State() *State {
	if f.state == nil {
		_ = f.readWithState(func(*State) error { return nil }) // Err returns it
	}
	return f.state
}

func (f *Folder) readState() *State {
	for _, x := range f.first.opening {
		f.report(x)
	}
	s := new(State)
	head := f.readMeta(s)
	replay := storage.NewReplay(s.Saved, head)
	f.readVotes(s, replay)
	s.Restored = replay.Done(f.replayLog(s, replay))
	if head != nil {
		var err error
		if s.List, s.SessionsOnly, err = list.RestoreAny(head); err != nil {
			f.reportDatabase(-1, "the list's head: %v", err)
		}
	}
	if s.List != nil {
		f.applyLearned(s)
	}
	return s
}

// readMeta reads the bucket meta, and returns the list's head.
func (f *Folder) readMeta(s *State) (head []byte) {
	s.at = places{-1, -1}
	damaged := false
	report := f.report
	defer f.redirect(func(x Finding) { damaged = true; report(x) })()
	_ = f.values(format.BucketMeta, nil, func(v stored) error {
		switch string(v.key) {
		case format.KeyIdentity:
			f.checkIdentity(v)
		case format.KeyHead:
			head = append([]byte{}, v.value...)
		case format.KeyState:
			saved, err := storage.DecodeStateRecord(v.value)
			if err != nil {
				f.reportDatabase(v.at, "%v", err)
				return nil
			}
			s.Saved, s.HasSaved, s.at.state = saved, true, v.at
		case format.KeyImages:
			named, err := storage.DecodeNamedImages(v.value)
			if err != nil {
				f.reportDatabase(v.at, "%v", err)
			}
			s.Images, s.at.images = named, v.at
		default:
			f.reportDatabase(v.at, "bucket meta has the unknown key %q", v.key)
		}
		return nil
	})
	if !f.first.hasMeta {
		return nil
	}
	if damaged && (head == nil || !s.HasSaved) { // their damage was reported
		return head
	}
	if !s.HasSaved {
		f.reportDatabase(-1, "no readable state")
		return head
	}
	if err := s.Saved.CheckHead(head); err != nil {
		f.reportDatabase(s.at.state, "%v", err)
	}
	return head
}

// checkIdentity compares the database's identity with the folder's.
func (f *Folder) checkIdentity(v stored) {
	id, err := storage.DecodeIdentity(v.value)
	switch {
	case err != nil:
		f.reportDatabase(v.at, "identity: %v", err)
	case !f.first.whole:
		f.first.identity = id // the best available; the damaged file was already reported
	case id != f.first.identity:
		f.reportDatabase(v.at, "it belongs to another store, %s", id)
	}
}

// readVotes replays the checkpoint's votes.
func (f *Folder) readVotes(s *State, replay *storage.Replay) {
	if !f.first.hasMeta {
		return
	}
	var count storage.VoteCount
	_ = f.values(format.BucketVotes, nil, func(v stored) error {
		count.Add(v.key, v.value)
		vote, err := decodeVote(v)
		if err == nil {
			err = replay.Vote(vote)
		}
		if err != nil {
			f.reportDatabase(v.at, "%v", err)
		}
		return nil
	})
	if s.HasSaved {
		if err := count.Check(&s.Saved); err != nil {
			f.reportDatabase(-1, "%v", err)
		}
	}
}

// decodeVote decodes a vote of the checkpoint. Its key must be its instance.
func decodeVote(v stored) (protocol.Vote, error) {
	n, err := format.DecodeNumberKey(v.key)
	if err != nil {
		return protocol.Vote{}, fmt.Errorf("vote: %w", err)
	}
	rec, err := protocol.DecodeRecord(protocol.RecordVoted, v.value)
	if err != nil {
		return protocol.Vote{}, fmt.Errorf("vote for instance %d: %w", n, err)
	}
	vote := rec.(*protocol.Voted).Vote
	if uint64(vote.Instance) != n {
		return vote, fmt.Errorf("vote for instance %s is stored under instance %d", vote.Instance, n)
	}
	return vote, nil
}

// replayLog replays the log from the position of the checkpoint, as far as it can be read.
func (f *Folder) replayLog(s *State, replay *storage.Replay) wal.Report {
	report, err := wal.Check(f.logOptions(), s.Saved.Covers, func(at wal.Position, typ uint8, payload []byte) error {
		if !f.first.durable(at) { // a power cut may still undo it (rule 1)
			return nil
		}
		if err := replay.Record(at, typ, payload); err != nil {
			f.report(logFinding(wal.SegmentPath(f.logDir(), at.Segment), at.Offset, err.Error()))
		}
		return f.ctx.Err()
	})
	s.logDamaged = err != nil
	// Without the checkpoint's position, the replay begins at segment 1, which may have been dropped long ago.
	c, located := errors.AsType[*wal.CorruptError](err)
	noStart := located && !s.HasSaved && position(c) == wal.Position{Segment: 1}
	if err != nil && !noStart {
		f.reportLog(err)
	}
	if located && !f.first.inUse() {
		f.replayAfterDamage(position(c), replay)
	}
	if f.first.inUse() {
		report.Torn = false // the end is being written
	}
	return report
}

// replayAfterDamage replays the votes and decisions in the complete batches after damage in the log. A decision is
// recorded later than its votes, and holds whichever other records are lost; see storage/learned.go.
func (f *Folder) replayAfterDamage(from wal.Position, replay *storage.Replay) {
	_ = f.eachEntry(from, func(e *LogEntry) error { // the damage is reported already
		switch e.Record.(type) {
		case *protocol.Voted, *protocol.Learned, *protocol.LearnedVotes:
			if e.complete() {
				return replay.Record(e.At, e.Type, e.Payload)
			}
		}
		return nil
	})
}
