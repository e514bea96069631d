package compare

import (
	"cmp"
	"slices"
	"time"

	"paxos/list"
	"paxos/protocol"
)

const (
	// lookEvery is the interval between two looks at the list, which is idle if it has not grown.
	// A comparison must have ended before an idle group falls asleep.
	lookEvery = 250 * time.Millisecond
	// maxAsks limits the questions for a point: peers may be down, or have dropped the chunk.
	maxAsks = 8
)

// Schedule chooses the points that a replica asks for.
type Schedule struct {
	lookAt   protocol.Time
	length   uint64 // of the list at the start, or at the last look in contact with a leader
	present  bool   // it had that contact at the last look
	compared bool   // the idle list was compared at that length
	wanted   []question
}

type question struct {
	Point
	asks int
}

// NewSchedule returns the Schedule of a replica that starts with a list of the given length.
func NewSchedule(length uint64) Schedule { return Schedule{length: length} }

// Due returns the points to ask for now. present is set if the replica has recently caught up with a leader.
func (s *Schedule) Due(now protocol.Time, present bool, l *list.State, r *Replicas) (due []Point) {
	if now < s.lookAt {
		return nil
	}
	returned := present && !s.present
	if s.present = present; !present {
		return nil
	}
	s.lookAt = now.Add(lookEvery)
	switch {
	case returned:
		// What it has brought along is in doubt: a catch-up keeps the chunks that a replica has.
		brought := cmp.Or(s.length, l.Length())
		s.want(protocol.CompareEntries, min(brought, (l.Front().Floor+1)*protocol.ChunkEntries))
		s.want(protocol.CompareEntries, brought-brought%protocol.ChunkEntries)
		s.want(protocol.CompareEntries, brought)
		s.compared = false
	case l.Length() != s.length:
		s.compared = false
	case !s.compared:
		s.want(protocol.CompareEntries, l.Length())
		s.want(protocol.CompareMachine, l.Length())
		s.want(protocol.CompareLength, uint64(l.Applied()))
		s.compared = true
	}
	s.length = l.Length()

	s.wanted = slices.DeleteFunc(s.wanted, func(q question) bool { return q.asks == maxAsks || r.agreedAt(q.Point) })
	for i := range s.wanted {
		q := &s.wanted[i]
		q.asks++
		if _, known := r.Own(q.Point); known || q.Subject != protocol.CompareMachine { // there may be no machine
			due = append(due, q.Point)
		}
	}
	return due
}

// MachineReported makes the replica ask for a point at which its machine has come to rest, which may be long after the list.
func (s *Schedule) MachineReported(p Point) {
	s.wanted = slices.DeleteFunc(s.wanted, func(q question) bool { return q.Subject == p.Subject })
	s.want(p.Subject, p.At)
}

func (s *Schedule) want(subject protocol.CompareSubject, at uint64) {
	p := Point{Subject: subject, At: at}
	if at > 0 && !slices.ContainsFunc(s.wanted, func(q question) bool { return q.Point == p }) {
		s.wanted = append(s.wanted, question{Point: p})
	}
}
