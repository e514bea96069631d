package storage

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/wal"
)

// Restored is the durable state of a store when it was opened.
type Restored struct {
	Promised protocol.Ballot         // highest ballot promised or voted in (rule 2)
	Round    uint64                  // highest round used (rule 3)
	Pins     []protocol.StoreBinding // ascending by acceptor
	Votes    []protocol.Vote         // ascending, above Applied, one per instance
	Applied  protocol.Instance       // instance up to which the list is applied
	Head     []byte                  // of the list; nil if there is none
	Log      wal.Report              // what was replayed after the checkpoint, and cut

	// Learned has the decisions in the log: those of consecutive instances from Applied+1 on.
	Learned []protocol.Decision
	// Recovering is set if votes above Applied may be missing, so that Votes must not be
	// reported in a promise (rule 14). Promised is above all ballots that may be missing.
	Recovering bool
	// Salvaged is the damage in the log that this Open has skipped, or nil; see Options.Salvage.
	Salvaged error
	// Gaps are those that earlier salvages have left in the replayed log. The store has never written to them.
	Gaps []wal.Gap
}

// Replay combines a checkpoint and the records of the log into one state, as Open does. All parts of the
// state only grow, so records that the checkpoint already reflects may be replayed again.
type Replay struct {
	Restored
	covers         Position // where the replay begins
	votes          map[protocol.Instance]protocol.Vote
	valuePositions map[protocol.Instance]Position // positions of the votes' values in the log
	bindings       bindings
	decided        map[protocol.Instance]protocol.Value
	salvaged       bool // the replay has passed the promise of a salvage
}

// NewReplay returns a Replay that starts with the state of a checkpoint.
func NewReplay(s StateRecord, head []byte) *Replay { return newReplay(s.state, head) }

func newReplay(st state, head []byte) *Replay {
	r := &Replay{
		votes:          map[protocol.Instance]protocol.Vote{},
		valuePositions: map[protocol.Instance]Position{},
		bindings:       bindings{},
		decided:        map[protocol.Instance]protocol.Value{},
	}
	r.covers = st.Covers
	r.Promised = st.Promised
	r.Round = st.Round
	r.Applied = st.Applied
	r.Recovering = st.recovering
	if head != nil {
		r.Head = append([]byte{}, head...) // head may be valid only during its transaction
	}
	for _, p := range st.bindings {
		r.bindings[p.Acceptor] = p.Store
	}
	return r
}

// Record applies one record of the log. It does not retain payload. Errors match ErrCorrupt or ErrForeign.
func (r *Replay) Record(at wal.Position, typ uint8, payload []byte) error {
	typ, payload = format.UnwrapSkippable(typ, payload)
	if typ == format.RecordFormatted {
		return nil
	}
	if !protocol.RecordType(typ).Known() { // not damage: its checksum was verified
		return fmt.Errorf("%w: a later version of the program has written to it (record of type %d at %v): use that version", ErrForeign, typ, at)
	}
	rec, err := protocol.DecodeRecord(protocol.RecordType(typ), payload)
	if err != nil {
		return fmt.Errorf("%w: record at %v: %w", ErrCorrupt, at, err)
	}
	switch rec := rec.(type) {
	case *protocol.Promised:
		r.promise(rec.Ballot)
		r.salvaged = r.salvaged || rec.Ballot.Incarnation == format.SalvageIncarnation
	case *protocol.Voted:
		err = r.Vote(rec.Vote)
		// A checkpoint may refer to the value of a vote that is kept. The value is the end of its record.
		if i := rec.Vote.Instance; r.votes[i].Ballot == rec.Vote.Ballot {
			r.valuePositions[i] = Position{Segment: at.Segment, Offset: at.Offset + int64(wal.PayloadAt+len(payload)-len(rec.Vote.Value))}
		}
	case *protocol.Round:
		r.Round = max(r.Round, rec.Round)
	case *protocol.StoreBound:
		err = r.bind(rec.Pin)
	case *protocol.Learned:
		r.learn(rec.Decision)
	case *protocol.LearnedVotes:
		r.learnVotes(rec.Mark)
	default:
		panic(fmt.Sprintf("storage: no way to restore a record of type %d", typ))
	}
	if err != nil {
		return fmt.Errorf("%w: record at %v: %w", ErrCorrupt, at, err)
	}
	return nil
}

func (r *Replay) gap(g wal.Gap) { r.Gaps = append(r.Gaps, g) }

func (r *Replay) promise(b protocol.Ballot) { r.Promised = highestBallot(r.Promised, b) }

// Vote applies a vote: it always raises the promise (rule 2), and keeps the vote with the highest
// ballot for each instance above Applied.
func (r *Replay) Vote(v protocol.Vote) error {
	r.promise(v.Ballot)
	old, found := r.votes[v.Instance]
	highest := !found || old.Ballot.Less(v.Ballot)
	switch {
	case v.Instance <= r.Applied: // the checkpoint has the decision (rule 7)
	case highest:
		v.Value = append(protocol.Value{}, v.Value...) // the caller's bytes must not be retained
		r.votes[v.Instance] = v
	default:
		return checkOneValue(old, v)
	}
	return nil
}

// checkOneValue returns an error if two votes for an instance have the same ballot and different values.
func checkOneValue(old, v protocol.Vote) error {
	if old.Ballot == v.Ballot && !bytes.Equal(old.Value, v.Value) {
		return fmt.Errorf("rule 3: ballot %s has two values for instance %s", v.Ballot, v.Instance)
	}
	return nil
}

func (r *Replay) bind(p protocol.StoreBinding) error {
	if err := r.bindings.bind(p); !r.salvaged { // else the process has met a wiped store while it could not read the first binding
		return err
	}
	return nil
}

// Done returns the resulting state.
func (r *Replay) Done(log wal.Report) Restored {
	r.Log = log
	r.Learned = r.consecutiveDecisions()
	for _, i := range slices.Sorted(maps.Keys(r.votes)) {
		r.Votes = append(r.Votes, r.votes[i])
	}
	for _, id := range slices.Sorted(maps.Keys(r.bindings)) {
		r.Pins = append(r.Pins, protocol.StoreBinding{Acceptor: id, Store: r.bindings[id]})
	}
	return r.Restored
}
