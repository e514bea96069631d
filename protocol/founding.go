package protocol

import "fmt"

// FoundingID identifies one founding of a cluster of list servers. A ClusterID follows from a name or
// from addresses, so two lists can have the same one; a FoundingID is random. 0 means unknown.
type FoundingID uint64

func (f FoundingID) String() string { return fmt.Sprintf("%016x", uint64(f)) }

// Differs reports whether both ids are known, and not the same.
func (f FoundingID) Differs(g FoundingID) bool { return f != 0 && g != 0 && f != g }

// FoundingVote is what a member knows of the choice of its cluster's FoundingID.
type FoundingVote struct {
	ID     FoundingID // 0: the member has not voted
	Ballot Ballot     // in which it has voted for ID; zero: ID is decided
}

// Decided returns the id if it is decided, and otherwise 0.
func (v FoundingVote) Decided() FoundingID {
	if !v.Ballot.IsZero() {
		return 0
	}
	return v.ID
}

// Founding reports a FoundingVote. List servers exchange it to choose their FoundingID, and to compare it.
type Founding struct {
	Vote     FoundingVote
	Leader   Ballot // of the leader that the sender follows; zero: none
	Promised bool   // the sender has durably promised that ballot
	Answer   bool   // the message answers another one, and gets no answer itself
}

// Type implements Message.
func (*Founding) Type() MessageType { return TypeFounding }

func (m *Founding) appendBody(b []byte) []byte {
	b = appendU64(b, uint64(m.Vote.ID))
	b = appendBallot(b, m.Vote.Ballot)
	b = appendBallot(b, m.Leader)
	b = appendBool(b, m.Promised)
	return appendBool(b, m.Answer)
}

func (m *Founding) decodeBody(r *reader) {
	m.Vote.ID = FoundingID(r.u64())
	m.Vote.Ballot = r.ballot()
	m.Leader = r.ballot()
	m.Promised = r.bool()
	m.Answer = r.bool()
}

func (m *Founding) valid() bool {
	vote := m.Vote.Ballot.IsZero() || m.Vote.Ballot.Valid() && m.Vote.ID != 0
	return vote && (m.Leader.IsZero() || m.Leader.Valid())
}
