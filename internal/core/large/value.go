package large

import (
	"bytes"
	"errors"
	"math"

	"paxos/internal/core/large/reference"
	"paxos/list"
	"paxos/protocol"
)

const referenceMagic = reference.Magic

// ErrLost is returned for a reference that does not match the list. No decided list has
// one, but the votes that are left after the loss of a majority may.
var ErrLost = errors.New("the list lacks the data of a large value")

// Fragments is Data for a value of a list server.
func Fragments(value []byte, size int) [][]byte { return split(protocol.FragmentKind, value, size) }

// Reference returns the payload that stands for a value whose fragments are
// at the given entries of the list, in ascending order.
func Reference(value []byte, entries []uint64) []byte {
	return append([]byte(referenceMagic), Last(value, entries)...)
}

// IsReference reports whether a payload of a list server stands for a large value.
func IsReference(payload []byte) bool { return bytes.HasPrefix(payload, []byte(referenceMagic)) }

// lastOf returns the last part that a reference contains.
func lastOf(reference list.Entry) list.Entry {
	return list.Entry{Index: reference.Index, Payload: reference.Payload[len(referenceMagic):], Part: true}
}

// FragmentsOf returns the entries that a reference refers to.
func FragmentsOf(reference list.Entry) []uint64 { return Indexes(lastOf(reference)) }

// StandsFor reports whether a payload of a list server is a value, or a reference with its checksum.
func StandsFor(payload, value []byte) bool {
	return bytes.Equal(payload, value) || bytes.HasPrefix(payload, Reference(value, nil))
}

// Value returns the value in an entry of a list server: its payload, or what that refers
// to. The error is ErrLost, or one of older.
func Value(v list.View, older list.ChunkSource, e list.Entry) ([]byte, error) {
	if !IsReference(e.Payload) {
		return e.Payload, nil
	}
	value, err := join(protocol.FragmentKind, v, older, lastOf(e), math.MaxUint64)
	if errors.Is(err, ErrNone) {
		return nil, ErrLost
	}
	return value, err
}
