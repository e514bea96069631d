package features

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"paxos/internal/base/crc"
	"paxos/list"
	"paxos/protocol"
)

// Level is the set of features that a member supports; 0 is that of releases that report none.
type Level uint8

// The levels.
const (
	Retention Level = 1  // protocol.Retain
	Batches   Level = 2  // protocol.Batch
	Notes     Level = 4  // the entries of package internal/notes
	Founding  Level = 8  // protocol.Founding
	Sightings Level = 16 // protocol.ProgressReport
	Own             = Retention | Batches | Notes | Founding | Sightings
	// OwnWithMachine is the level of a node with a state machine. No member may trim the commands that it needs.
	OwnWithMachine = Notes | Founding | Sightings
)

// Has reports whether l includes another level.
func (l Level) Has(want Level) bool { return l&want == want }

// Passed returns the level that all members have had to report for a list with the given front.
func Passed(front list.Front) Level {
	switch front {
	case list.Front{}:
		return 0
	case list.Front{Epoch: 1}: // a first policy that keeps everything has no other purpose
		return Notes
	}
	return Retention
}

// Levels are those of some members.
type Levels map[protocol.NodeID]Level

// Encode returns the id and the level of each member.
func (l Levels) Encode() (b []byte) {
	for _, id := range slices.Sorted(maps.Keys(l)) {
		b = append(binary.LittleEndian.AppendUint32(b, uint32(id)), byte(l[id]))
	}
	return b
}

// Decode returns what Encode has encoded.
func Decode(b []byte) Levels {
	l := Levels{}
	for ; len(b) >= 5 && len(l) < 2*protocol.MaxAcceptors; b = b[5:] {
		l[protocol.NodeID(binary.LittleEndian.Uint32(b))] = Level(b[4])
	}
	return l
}

const chunk = 1<<60 + 1

// Question returns the request for a member's level. It has the sender's level as its offset.
// t is nil if the sender is not a member.
func (t *Table) Question(to protocol.Peer) *protocol.Fetch {
	own := Own
	if t != nil {
		own = t.own
	}
	return &protocol.Fetch{Target: to, Kind: protocol.BlobChunk, Number: chunk, Offset: uint32(own), Length: 1}
}

// ReadAnswer returns the levels in an answer to a Question, which include that of its sender. It returns nil for other messages.
func ReadAnswer(from protocol.NodeID, msg protocol.Message) Levels {
	p, ok := msg.(*protocol.Piece)
	if !ok || p.Kind != protocol.BlobChunk || p.Number != chunk {
		return nil
	}
	l := Decode(p.Data)
	if _, reported := l[from]; !reported {
		l[from] = 0
	}
	return l
}

// Table is what a process knows of the members. It has no clock or goroutine.
type Table struct {
	self    protocol.Peer
	own     Level
	role    protocol.Role                     // of the members
	levels  Levels                            // as last reported, also before the start
	heardAt map[protocol.NodeID]protocol.Time // since the start, and since its connection last ended
	askAt   protocol.Time
	pause   time.Duration
	unsaved bool
	needed  bool // Admits has been called
}

// A member is asked after the start, with growing pauses until it has answered. It is asked again
// from time to time, because an earlier release does not report that it has replaced a later one.
const firstPause, longestPause = 100 * time.Millisecond, 10 * time.Second

// NewTable returns the table of a process, with what it has saved before.
func NewTable(self protocol.Peer, own Level, saved []byte) *Table {
	t := &Table{self: self, own: own, role: self.Role, levels: Decode(saved), heardAt: map[protocol.NodeID]protocol.Time{}}
	if self.Role.Votes() {
		t.levels[self.ID] = own
	} else {
		t.role = protocol.RoleAcceptor
	}
	return t
}

// Own returns the level of this process.
func (t *Table) Own() Level { return t.own }

// Levels returns the levels that the members last reported. They must not be modified.
func (t *Table) Levels() Levels { return t.levels }

// Step handles a message, and reports whether it was a question.
func (t *Table) Step(now protocol.Time, from protocol.Sender, msg protocol.Message, members func() []protocol.Member, out *protocol.Output) bool {
	note := func(level Level) {
		if from.Role != t.role || from.Peer == t.self || !protocol.HasMember(members(), from.ID) {
			return
		}
		before, known := t.levels[from.ID]
		t.levels[from.ID], t.heardAt[from.ID] = level, now
		t.unsaved = t.unsaved || !known || before != level
	}
	if answer := ReadAnswer(from.ID, msg); answer != nil {
		note(answer[from.ID])
	}
	q, ok := msg.(*protocol.Fetch)
	if !ok || q.Kind != protocol.BlobChunk || q.Number != chunk {
		return false
	}
	if note(Level(q.Offset)); q.Target == t.self {
		data := t.levels.Encode()
		if t.role != t.self.Role { // its id is not that of a member
			data = Levels{t.self.ID: t.own}.Encode()
		}
		out.SendTo(from.Peer, &protocol.Piece{Kind: protocol.BlobChunk, Number: chunk, Total: uint32(len(data)), Sum: crc.Of(data), Data: data})
	}
	return true
}

// Admits reports whether a process has a level, as far as that is required of it. If it is
// a member that has not reported one on its present connection, or only a lower one, it is asked.
func (t *Table) Admits(p protocol.Peer, want Level, out *protocol.Output) bool {
	// Acceptors have no connections whose end would show a restart. So their reports count only from the first need on.
	if t.role == protocol.RoleAcceptor && !t.needed {
		t.needed = true
		clear(t.heardAt)
	}
	if _, heard := t.heardAt[p.ID]; p.Role != t.role || p == t.self || heard && t.levels[p.ID].Has(want) {
		return true
	}
	out.SendTo(p, t.Question(p))
	return false
}

// Disconnected makes Admits ask a member again, which may come back with another release.
func (t *Table) Disconnected(id protocol.NodeID) { delete(t.heardAt, id) }

// Due reports whether it is time to call Ask.
func (t *Table) Due(now protocol.Time) bool { return now >= t.askAt }

// Ask asks the members that have not reported for long, and forgets the removed ones.
func (t *Table) Ask(now protocol.Time, members []protocol.Member, out *protocol.Output) {
	t.pause = min(max(2*t.pause, firstPause), longestPause)
	t.askAt = now.Add(t.pause)
	maps.DeleteFunc(t.levels, func(id protocol.NodeID, _ Level) bool { return id != t.self.ID && !protocol.HasMember(members, id) })
	maps.DeleteFunc(t.heardAt, func(id protocol.NodeID, _ protocol.Time) bool { return !protocol.HasMember(members, id) })
	for _, m := range members {
		if at, heard := t.heardAt[m.ID]; m.ID != t.self.ID && (!heard || now.Sub(at) >= longestPause/2) {
			peer := protocol.Peer{Role: t.self.Role, ID: m.ID}
			out.SendTo(peer, t.Question(peer))
		}
	}
}

// TakeUnsaved returns the encoded levels if they have changed since the last call, and otherwise nil.
func (t *Table) TakeUnsaved() []byte {
	if !t.unsaved {
		return nil
	}
	t.unsaved = false
	return t.levels.Encode()
}
