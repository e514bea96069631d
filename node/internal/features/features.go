package features

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"paxos/internal/base/crc"
	"paxos/protocol"
)

// Level is what a release supports. Each level includes the lower ones; 0 is that of releases that report none.
type Level uint8

// The levels.
const (
	Retention Level = 1 // protocol.Retain
	Batches   Level = 2 // protocol.Batch
	Own             = Batches
)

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
func Question(to protocol.Peer) *protocol.Fetch {
	return &protocol.Fetch{Target: to, Kind: protocol.BlobChunk, Number: chunk, Offset: uint32(Own), Length: 1}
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
	role    protocol.Role                     // of the members
	levels  Levels                            // as last reported, also before the start
	heardAt map[protocol.NodeID]protocol.Time // since the start
	askAt   protocol.Time
	pause   time.Duration
	unsaved bool
}

// A member is asked after the start, with growing pauses until it has answered. It is asked again
// from time to time, because an earlier release does not report that it has replaced a later one.
const firstPause, longestPause = 100 * time.Millisecond, 10 * time.Second

// NewTable returns the table of a process, with what it has saved before.
func NewTable(self protocol.Peer, saved []byte) *Table {
	t := &Table{self: self, role: self.Role, levels: Decode(saved), heardAt: map[protocol.NodeID]protocol.Time{}}
	if self.Role.Votes() {
		t.levels[self.ID] = Own
	} else {
		t.role = protocol.RoleAcceptor
	}
	return t
}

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
			data = Levels{t.self.ID: Own}.Encode()
		}
		out.SendTo(from.Peer, &protocol.Piece{Kind: protocol.BlobChunk, Number: chunk, Total: uint32(len(data)), Sum: crc.Of(data), Data: data})
	}
	return true
}

// Admits reports whether a process has a level, as far as that is required of it. If it is
// a member that has not reported one since the start, or only a lower one, it is asked.
func (t *Table) Admits(p protocol.Peer, want Level, out *protocol.Output) bool {
	if _, heard := t.heardAt[p.ID]; p.Role != t.role || p == t.self || heard && t.levels[p.ID] >= want {
		return true
	}
	out.SendTo(p, Question(p))
	return false
}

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
			out.SendTo(peer, Question(peer))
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
