package notes

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"paxos/internal/core/control"
	"paxos/list"
	"paxos/protocol"
)

// The kinds of notes follow those of package internal/core/large. Numbers are little-endian.
const (
	kindTime     = 4 // 8 bytes: nanoseconds since 1970
	kindClaim    = 5 // nothing; its index plus 1 is the new term
	kindFenced   = 6 // 8 bytes: a term; then a command
	kindMetadata = 7 // 4 bytes: a member; 1 byte: a count; that many members of 4 bytes; then the value
)

const (
	// MaxFenced is the maximum size of a fenced command, in bytes.
	MaxFenced = protocol.MaxPayload - 9
	// MaxMetadata is the maximum size of a member's metadata, in bytes.
	MaxMetadata = 1 << 10
	// maxValue adds the cluster's id; see Qualify.
	maxValue = 8 + MaxMetadata
	// maxMembers keeps a State within one piece of an image.
	maxMembers = 128
)

var order = binary.LittleEndian

// Time returns a note that advances the time to now.
func Time(now time.Time) []byte { return order.AppendUint64([]byte{kindTime}, uint64(now.UnixNano())) }

// Claim returns a note that begins a new term.
func Claim() []byte { return []byte{kindClaim} }

// Fenced returns a note with a command that is applied only in a term.
func Fenced(term uint64, command []byte) []byte {
	return append(order.AppendUint64([]byte{kindFenced}, term), command...)
}

// Metadata returns a note that sets the value of a member. members are all members at some time: the
// note deletes the values of those that were removed before.
func Metadata(id protocol.NodeID, value string, members []protocol.NodeID) []byte {
	note := append(order.AppendUint32([]byte{kindMetadata}, uint32(id)), byte(len(members)))
	for _, m := range members {
		note = order.AppendUint32(note, uint32(m))
	}
	return append(note, value...)
}

// Qualify returns the value that stands for a member's metadata. It begins with the cluster's
// id, because a cluster that is restored from a backup uses the IDs of the old members again.
func Qualify(cluster protocol.ClusterID, metadata string) string {
	return string(order.AppendUint64(nil, uint64(cluster))) + metadata
}

// MetadataOf returns the metadata that a member of a cluster has set, or "".
func (s *State) MetadataOf(cluster protocol.ClusterID, id protocol.NodeID) string {
	if metadata, own := strings.CutPrefix(s.Metadata[id], Qualify(cluster, "")); own {
		return metadata
	}
	return ""
}

// Is reports whether an entry is a note.
func Is(e list.Entry) bool {
	return e.Part && len(e.Payload) > 0 && e.Payload[0] >= kindTime && e.Payload[0] <= kindMetadata
}

// Describe returns a few words on a note, for people, and its command if it is a fenced one.
func Describe(e list.Entry) (text string, command []byte) {
	switch kind, body := e.Payload[0], e.Payload[1:]; {
	case kind == kindTime && len(body) == 8:
		return "time " + time.Unix(0, int64(order.Uint64(body))).UTC().Format(time.RFC3339Nano), nil
	case kind == kindClaim:
		return "new term", nil
	case kind == kindFenced && len(body) >= 8:
		return fmt.Sprintf("only in term %d", order.Uint64(body)), body[8:]
	case kind == kindMetadata && len(body) >= 4:
		return fmt.Sprintf("metadata of member %d", order.Uint32(body)), nil
	}
	return "malformed note", nil
}

// State is the result of the notes so far. Copies are independent of each other.
type State struct {
	Nanos    int64                      // since 1970; 0: there is no time yet
	Term     uint64                     // 0: there is none yet
	Metadata map[protocol.NodeID]string // replaced, never modified

	// Position is set only in an image that reaches beyond a durable machine's last command. It is that machine's position.
	Position uint64
}

// Time returns the time of the next command, or the zero Time.
func (s *State) Time() time.Time {
	if s.Nanos == 0 {
		return time.Time{}
	}
	return time.Unix(0, s.Nanos).UTC() // the zone of a node must not reach its machine
}

// Unfence returns the command in a note, and whether it must be applied. fenced is false for other entries.
func (s *State) Unfence(e list.Entry) (command []byte, fenced, valid bool) {
	if !e.Part || len(e.Payload) < 9 || e.Payload[0] != kindFenced {
		return nil, false, false
	}
	term := order.Uint64(e.Payload[1:])
	// A term that begins after the entry is current only when entries are read again (invariant 4).
	return e.Payload[9:], true, term != 0 && term == s.Term && term <= e.Index
}

// Add applies a note, and reports whether it may have changed the term or the metadata. A malformed one has no effect.
func (s *State) Add(e list.Entry) (changed bool) {
	switch body := e.Payload[1:]; e.Payload[0] {
	case kindTime:
		if len(body) == 8 {
			s.Nanos = max(s.Nanos, int64(order.Uint64(body)))
		}
	case kindClaim:
		s.Term = max(s.Term, e.Index+1)
		return true
	case kindMetadata:
		s.setMetadata(body)
		return true
	}
	return false
}

func (s *State) setMetadata(body []byte) {
	if len(body) < 5 || len(body) < 5+4*int(body[4]) {
		return
	}
	id, end := protocol.NodeID(order.Uint32(body)), 5+4*int(body[4])
	var members []protocol.NodeID
	var newest protocol.NodeID // not id, which may be newer than the sender's list of members
	for m := range slices.Chunk(body[5:end], 4) {
		members = append(members, protocol.NodeID(order.Uint32(m)))
		newest = max(newest, members[len(members)-1])
	}
	// IDs rise and are never reused. So one that is below a member's, but not a member's, was removed.
	values := map[protocol.NodeID]string{}
	for other, value := range s.Metadata {
		if other > newest || slices.Contains(members, other) {
			values[other] = value
		}
	}
	delete(values, id)
	if value := body[end:]; len(value) > 0 && len(value) <= maxValue && len(values) < maxMembers && id != positionID {
		values[id] = string(value)
	}
	s.Metadata = values
}

// Enabled reports whether a list with the given front may have notes; see [control.EnableNotes].
func Enabled(front list.Front) bool { return front.Epoch >= control.NotesEpoch }
