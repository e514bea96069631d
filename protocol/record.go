package protocol

import "fmt"

// Record is an entry of the log: state that a core must not lose.
type Record interface {
	// Type returns the record's code in the log, which is never 0.
	Type() RecordType
	// AppendTo appends the record's body, encoded with the message codec.
	AppendTo(b []byte) []byte
	decode(r *reader)
	valid() bool
}

// RecordType is a record's code in the log. Codes are
// never reused; a changed format gets a new code.
type RecordType uint8

// The record types.
const (
	RecordPromised RecordType = iota + 1
	RecordVoted
	RecordRound
	RecordStoreBound
	RecordVotedPart     // a vote whose value has a part of a large command; earlier versions refuse the log
	RecordVotedFragment // the same for a fragment of a large value
	RecordLearned
	RecordLearnedVotes
)

// Known reports whether this version of the program can decode records of type t.
func (t RecordType) Known() bool { return RecordPromised <= t && t <= RecordLearnedVotes }

// Promised records an acceptor's promise not to take part in any lower ballot.
type Promised struct{ Ballot Ballot }

// Voted records an acceptor's vote, which is also a promise of its ballot (rule 2).
type Voted struct{ Vote Vote }

// Round records the round that a proposer is about to use (rule 3).
type Round struct{ Round uint64 }

// StoreBound records which store an acceptor votes from (rule 10).
type StoreBound struct{ Pin StoreBinding }

// Learned records a decision with its value.
type Learned struct{ Decision Decision }

// LearnedVotes records that the votes of this store in the Mark's ballot have the decided values.
type LearnedVotes struct{ Mark CommitMark }

func (*Promised) Type() RecordType           { return RecordPromised }
func (p *Promised) AppendTo(b []byte) []byte { return appendBallot(b, p.Ballot) }
func (p *Promised) decode(r *reader)         { p.Ballot = r.ballot() }
func (p *Promised) valid() bool              { return p.Ballot.Valid() }

// Type implements Record.
func (v *Voted) Type() RecordType {
	switch v.Vote.Value.marks() {
	case 0:
		return RecordVoted
	case partBit:
		return RecordVotedPart
	}
	return RecordVotedFragment
}

func (v *Voted) AppendTo(b []byte) []byte { return appendVote(b, v.Vote) }

// AppendHead appends the part of the record's body that precedes the value.
func (v *Voted) AppendHead(b []byte) []byte { return appendVoteHead(b, v.Vote) }
func (v *Voted) decode(r *reader)           { v.Vote = r.vote() }
func (v *Voted) valid() bool {
	return v.Vote.Ballot.Valid() && v.Vote.Instance > 0 && len(v.Vote.Value) <= MaxValue
}

func (*Round) Type() RecordType           { return RecordRound }
func (n *Round) AppendTo(b []byte) []byte { return appendU64(b, n.Round) }
func (n *Round) decode(r *reader)         { n.Round = r.u64() }
func (n *Round) valid() bool              { return n.Round > 0 }

func (*StoreBound) Type() RecordType { return RecordStoreBound }
func (p *StoreBound) AppendTo(b []byte) []byte {
	return appendU64(appendU32(b, uint32(p.Pin.Acceptor)), uint64(p.Pin.Store))
}
func (p *StoreBound) decode(r *reader) { p.Pin = StoreBinding{NodeID(r.u32()), StoreID(r.u64())} }
func (p *StoreBound) valid() bool      { return p.Pin.Acceptor.Valid() && p.Pin.Store != 0 }

func (*Learned) Type() RecordType { return RecordLearned }
func (l *Learned) AppendTo(b []byte) []byte {
	return appendBytes(appendU64(b, uint64(l.Decision.Instance)), l.Decision.Value)
}
func (l *Learned) decode(r *reader) {
	l.Decision.Instance = r.instance()
	l.Decision.Value = r.bytes()
}
func (l *Learned) valid() bool { return l.Decision.Instance > 0 && len(l.Decision.Value) <= MaxValue }

func (*LearnedVotes) Type() RecordType           { return RecordLearnedVotes }
func (l *LearnedVotes) AppendTo(b []byte) []byte { return appendMark(b, l.Mark) }
func (l *LearnedVotes) decode(r *reader)         { l.Mark = r.mark() }
func (l *LearnedVotes) valid() bool              { return !l.Mark.IsZero() && l.Mark.Valid() }

// ValidRecord reports whether DecodeRecord accepts the encoding of a record.
func ValidRecord(rec Record) bool { return rec.valid() }

// DecodeRecord decodes a record's body. The record aliases body.
func DecodeRecord(typ RecordType, body []byte) (Record, error) {
	var rec Record
	switch typ {
	case RecordPromised:
		rec = new(Promised)
	case RecordVoted, RecordVotedPart, RecordVotedFragment:
		rec = new(Voted)
	case RecordRound:
		rec = new(Round)
	case RecordStoreBound:
		rec = new(StoreBound)
	case RecordLearned:
		rec = new(Learned)
	case RecordLearnedVotes:
		rec = new(LearnedVotes)
	default:
		return nil, fmt.Errorf("record of unknown type %d", typ)
	}
	r := reader{rest: body}
	rec.decode(&r)
	if r.failed || len(r.rest) != 0 || !rec.valid() || rec.Type() != typ {
		return nil, fmt.Errorf("malformed record of type %d and %d bytes", typ, len(body))
	}
	return rec, nil
}
