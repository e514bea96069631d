package compare

import (
	"fmt"

	"paxos/protocol"
)

// Point is a subject at a position of the list.
type Point = protocol.Compare

// isMark reports whether the replicas report a point without being asked.
func isMark(p Point) bool {
	return p.Subject != protocol.CompareLength && p.At%protocol.ChunkEntries == 0
}

// FromChecksum converts the report of a mark.
func FromChecksum(c *protocol.Checksum) protocol.Compared {
	p := Point{Subject: protocol.CompareEntries, At: c.Index}
	if c.Machine {
		p.Subject = protocol.CompareMachine
	}
	return protocol.Compared{Point: p, Sum: c.Sum}
}

// Message returns the message for a report. That of a mark is a Checksum.
func Message(c protocol.Compared) protocol.Message {
	if isMark(c.Point) {
		return &protocol.Checksum{Machine: c.Point.Subject == protocol.CompareMachine, Index: c.Point.At, Sum: c.Sum}
	}
	return &c
}

// Describe returns a point's subject in words, and the unit of its position.
func Describe(p Point) (subject, unit string) {
	switch p.Subject {
	case protocol.CompareEntries:
		return "list", "entries"
	case protocol.CompareMachine:
		return "state machine", "entries"
	case protocol.CompareLength:
		return "length of the list", "instances"
	}
	panic(fmt.Sprintf("compare: only valid messages are handled: subject %d", p.Subject))
}
