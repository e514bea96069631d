package list

import (
	"encoding/binary"
	"slices"

	"paxos/internal/base/crc"
	"paxos/protocol"
)

// Format of a head, which contains everything but the chunks:
//
//	0   4  magic "PXLH"
//	4   1  format version: 5 if the list has had a batch, else 4 if it has a Front, else 3 if it has fragments, else 2
//	5   1  flags: 1 sessions only, no tail
//	6   2  zero
//	8   8  applied instance
//	16  8  length of the list
//	24  8  id of the next session
//	32  8  use counter
//	40  4  number of sessions
//	44  .. the sessions, in id order
//	..  4  length of the tail in bytes
//	..  .. the tail: a block of length mod ChunkEntries entries
//	..  .. the members
//	..  .. in version 5: the batch that is held, and the version that the rest has (1 byte)
//	..  .. the front, in version 4
//	..  .. the fragments
//	..  4  CRC-32C of all preceding bytes
//
// A session consists of its nonce (16 bytes) and uvarints: its id minus the previous id,
// its last seq, the use counter at its last use, and the number of its result spans. Then
// each span, oldest first, has its count, and its end (the index after its last command)
// minus the previous end. A failed batch instead has its count plus SessionWindow, and the number of values.
//
// The batch that is held consists of a length (4 bytes), and its parts so far as one item of a protocol.Value.
//
// The members consist of their epoch (8 bytes), From and OldFrom (8 each), the next id
// (4), and four lists: voters, old voters, learners, first voters. A list has a count
// (uvarint), and for each member its id (4) and its address (uvarint length and bytes).
// If all of this is zero, the list does not know its members.
//
// The front consists of uvarints: First, Floor, Fence, the policy's bytes, entries and age, Epoch,
// Clock, the number of fragments below Floor, the number of the chunk after the last of them, and the
// number of age marks. Then each mark has its values and its clock, minus those of the previous one.
//
// For each chunk from Floor on with fragments there are two uvarints: the number of chunks between it and the
// previous such chunk, and the number of its fragments.
//
// Each state has exactly one encoding.
const (
	headVersion      = 2
	fragmentsVersion = 3
	frontVersion     = 4
	batchVersion     = 5
	headMagic        = "PXLH"
	headSize         = 44
	flagSessionsOnly = 1
	minSessionSize   = 16 + 4 // minimum size of a session, in bytes
	minSpanSize      = 2
)

// AppendHead appends the state without its chunks. Together with the chunks, this is
// sufficient to restore the State. The same state produces the same bytes on every replica.
func (s *State) AppendHead(b []byte) []byte {
	h := s.Head()
	b = slices.Grow(b, len(h.Bytes)+protocol.ExtractBytes(h.Entries))
	b = protocol.JoinExtracts(append(b, h.Bytes[:h.Tail]...), h.Entries)
	return append(b, h.Bytes[h.Tail:]...)
}

// Head is the output of AppendHead with the entries after the last
// chunk kept separate: they belong at the offset Tail of Bytes.
type Head struct {
	Bytes   []byte
	Tail    int
	Entries []protocol.Extract
}

// Head returns the state without its chunks. It does not copy the entries.
func (s *State) Head() Head {
	h := Head{Entries: slices.Clip(s.entries.tail)}
	var b []byte
	var flags byte
	if s.options.SessionsOnly {
		flags = flagSessionsOnly
	}
	version := byte(headVersion)
	if s.front != (Front{}) {
		version = frontVersion
	} else if s.fragments.total > 0 {
		version = fragmentsVersion
	}
	b = append(append(b, headMagic...), version, flags, 0, 0)
	if s.hasBatches {
		b[len(headMagic)] = batchVersion
	}
	b = binary.LittleEndian.AppendUint64(b, uint64(s.applied))
	b = binary.LittleEndian.AppendUint64(b, s.length)
	b = s.sessions.appendTo(b)
	b = binary.LittleEndian.AppendUint32(b, uint32(protocol.ExtractBytes(h.Entries)))
	h.Tail = len(b)
	if b = s.members.appendTo(b); s.hasBatches {
		b = append(s.staged.appendTo(b), version)
	}
	if version == frontVersion {
		b = s.appendFront(b)
	}
	b = s.fragments.appendTo(b)
	sum := extractSum(crc.Of(b[:h.Tail]), h.Entries, s.options.Extend)
	h.Bytes = binary.LittleEndian.AppendUint32(b, crc.Extend(sum, b[h.Tail:]))
	return h
}

func (t *sessions) appendTo(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(t.nextID))
	b = binary.LittleEndian.AppendUint64(b, t.uses)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(t.byID)))
	var before uint64
	for _, ses := range t.inOrder() {
		b = ses.appendTo(b, before)
		before = uint64(ses.id)
	}
	return b
}

func (ses *session) appendTo(b []byte, before uint64) []byte {
	b = append(b, ses.nonce[:]...)
	b = binary.AppendUvarint(b, uint64(ses.id)-before)
	b = binary.AppendUvarint(b, uint64(ses.last))
	b = binary.AppendUvarint(b, ses.used)
	return ses.results.appendTo(b)
}

func (r *results) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(r.n))
	var before uint64
	for i := range r.n {
		s := *r.at(i)
		if s.failed() {
			b = binary.AppendUvarint(b, uint64(s.count()+protocol.SessionWindow))
			b = binary.AppendUvarint(b, s.end())
			continue
		}
		b = binary.AppendUvarint(b, uint64(s.count()))
		b = binary.AppendUvarint(b, s.end()-before)
		before = s.end()
	}
	return b
}
