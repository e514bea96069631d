package protocol

// CompareSubject is what replicas compare.
type CompareSubject uint8

// The subjects.
const (
	// CompareEntries is the CRC-32C of the entries before index At, within the chunk of the last of them.
	CompareEntries CompareSubject = iota + 1
	// CompareMachine is the checksum of the state machine after the list's first At entries.
	CompareMachine
	// CompareLength is the length of the list after instance At.
	CompareLength
)

// Compare asks the list servers for their state at any point, unlike Checksum.
// Those that can determine it answer with Compared.
type Compare struct {
	Subject CompareSubject
	At      uint64
}

// Compared reports the sender's state at a point.
type Compared struct {
	Point Compare
	Sum   uint64
}

func (*Compare) Type() MessageType { return TypeCompare }

func (m *Compare) appendBody(b []byte) []byte { return appendU64(append(b, byte(m.Subject)), m.At) }

func (m *Compare) decodeBody(r *reader) {
	m.Subject = CompareSubject(r.u8())
	m.At = r.u64()
}

func (m *Compare) valid() bool {
	return m.Subject >= CompareEntries && m.Subject <= CompareLength && m.At > 0
}

func (*Compared) Type() MessageType            { return TypeCompared }
func (m *Compared) appendBody(b []byte) []byte { return appendU64(m.Point.appendBody(b), m.Sum) }
func (m *Compared) valid() bool                { return m.Point.valid() }

func (m *Compared) decodeBody(r *reader) {
	m.Point.decodeBody(r)
	m.Sum = r.u64()
}
