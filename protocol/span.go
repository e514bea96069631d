package protocol

import "fmt"

// Span is the range of instances from First to Last, inclusive.
type Span struct{ First, Last Instance }

// Valid reports whether s is not empty and does not contain 0.
func (s Span) Valid() bool { return s.First >= 1 && s.First <= s.Last }

// Contains reports whether i is in s.
func (s Span) Contains(i Instance) bool { return s.First <= i && i <= s.Last }

// Len returns the number of instances in s, which must be valid.
func (s Span) Len() uint64 { return uint64(s.Last-s.First) + 1 }

func (s Span) String() string {
	if s.First == s.Last {
		return s.First.String()
	}
	return fmt.Sprintf("%d-%d", s.First, s.Last)
}

// CommitMark states that the values proposed in Ballot are decided for all instances in
// Span. A ballot has only one value for each instance, so a process that received
// the Accept of that ballot knows the decided value. (A watermark would only state
// that instances are decided, not their values.) The zero CommitMark states nothing.
type CommitMark struct {
	Ballot Ballot
	Span
}

// IsZero reports whether m is the zero CommitMark.
func (m CommitMark) IsZero() bool { return m == CommitMark{} }

// Valid reports whether m is zero or well-formed.
func (m CommitMark) Valid() bool { return m.IsZero() || m.Ballot.Valid() && m.Span.Valid() }

func (m CommitMark) String() string {
	if m.IsZero() {
		return "none"
	}
	return fmt.Sprintf("%s@%s", m.Span, m.Ballot)
}

// StoreBinding states that an acceptor's votes count only if they come from Store (rule 10).
type StoreBinding struct {
	Acceptor NodeID
	Store    StoreID
}

// BindingSize is the encoded size of a StoreBinding, in bytes.
const BindingSize = 4 + 8

// Vote is an acceptor's vote for an instance: the highest ballot it accepted, and its value.
type Vote struct {
	Ballot   Ballot
	Instance Instance
	Value    Value
}

// Decision is an instance and the value decided for it.
type Decision struct {
	Instance Instance
	Value    Value
}
