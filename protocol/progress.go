package protocol

// Progress is how far a voter's store has come: the round that it has promised, and the end of its
// log. Neither ever goes back, unless an older copy replaces the store (rule 10).
type Progress struct {
	Round   uint64
	Segment uint64
	Offset  uint64
}

// Sighting is what a process remembers of another one's store.
type Sighting struct {
	Store   StoreID
	Life    uint64   // see ProgressReport
	Reached Progress // zero: nothing is known
}

// ProgressReport informs the voters and proposers of the durable progress of the sender's store.
type ProgressReport struct {
	Asked   Peer     // must answer with ProgressSeen; zero: none has to
	Life    uint64   // random, chosen when the sender's process starts
	Began   Progress // at that start
	Reached Progress // zero: not reported
}

// ProgressSeen answers a ProgressReport of the given Life with the last sighting of its store.
type ProgressSeen struct {
	Life uint64
	Seen Sighting
}

func (*ProgressReport) Type() MessageType { return TypeProgressReport }
func (m *ProgressReport) valid() bool     { return m.Asked.valid() }

func (m *ProgressReport) appendBody(b []byte) []byte {
	b = appendPeer(b, m.Asked)
	b = appendU64(b, m.Life)
	b = appendProgress(b, m.Began)
	return appendProgress(b, m.Reached)
}

func (m *ProgressReport) decodeBody(r *reader) {
	m.Asked = r.peer()
	m.Life = r.u64()
	m.Began = r.progress()
	m.Reached = r.progress()
}

func (*ProgressSeen) Type() MessageType { return TypeProgressSeen }
func (m *ProgressSeen) valid() bool     { return true }

func (m *ProgressSeen) appendBody(b []byte) []byte {
	b = appendU64(b, m.Life)
	b = appendU64(b, uint64(m.Seen.Store))
	b = appendU64(b, m.Seen.Life)
	return appendProgress(b, m.Seen.Reached)
}

func (m *ProgressSeen) decodeBody(r *reader) {
	m.Life = r.u64()
	m.Seen.Store = StoreID(r.u64())
	m.Seen.Life = r.u64()
	m.Seen.Reached = r.progress()
}

func appendProgress(b []byte, p Progress) []byte {
	b = appendU64(b, p.Round)
	b = appendU64(b, p.Segment)
	return appendU64(b, p.Offset)
}

func (r *reader) progress() Progress {
	return Progress{Round: r.u64(), Segment: r.u64(), Offset: r.u64()}
}
