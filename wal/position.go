package wal

import "fmt"

// Position is a position in the log. Positions are ordered like the records and
// never change their meaning, because segment numbers are never reused. The zero
// Position is the start of the first segment, even if that segment was dropped.
type Position struct {
	Segment uint64 // from 1
	Offset  int64  // bytes from the start of the segment file
}

// Less reports whether p is before q.
func (p Position) Less(q Position) bool {
	return p.Segment < q.Segment || p.Segment == q.Segment && p.Offset < q.Offset
}

// IsZero reports whether p is the start of the log.
func (p Position) IsZero() bool { return p == Position{} }

func (p Position) String() string { return fmt.Sprintf("%d:%d", p.Segment, p.Offset) }
