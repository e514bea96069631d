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

// Sightings carries a voter's sightings to the other voters, through a proposer that wants to lead.
type Sightings struct {
	Via  Peer // must pass them on; zero: that has happened
	Seen []Sighting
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
	return appendSighting(b, m.Seen)
}

func (m *ProgressSeen) decodeBody(r *reader) {
	m.Life = r.u64()
	m.Seen = r.sighting()
}

func (*Sightings) Type() MessageType { return TypeSightings }
func (m *Sightings) valid() bool     { return m.Via.valid() }

func (m *Sightings) appendBody(b []byte) []byte {
	b = appendPeer(b, m.Via)
	b = appendUv(b, uint64(len(m.Seen)))
	for _, s := range m.Seen {
		b = appendSighting(b, s)
	}
	return b
}

func (m *Sightings) decodeBody(r *reader) {
	m.Via = r.peer()
	m.Seen = readN(r, r.count(sightingSize), r.sighting)
}

const sightingSize = 5 * 8

func appendSighting(b []byte, s Sighting) []byte {
	b = appendU64(b, uint64(s.Store))
	b = appendU64(b, s.Life)
	return appendProgress(b, s.Reached)
}

func (r *reader) sighting() Sighting {
	return Sighting{Store: StoreID(r.u64()), Life: r.u64(), Reached: r.progress()}
}

func appendProgress(b []byte, p Progress) []byte {
	b = appendU64(b, p.Round)
	b = appendU64(b, p.Segment)
	return appendU64(b, p.Offset)
}

func (r *reader) progress() Progress {
	return Progress{Round: r.u64(), Segment: r.u64(), Offset: r.u64()}
}
