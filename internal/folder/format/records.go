package format

import (
	"paxos/protocol"
	"paxos/wal"
)

// RecordFormatted is the type of the log's first record, which holds the identity. It ensures that every store has
// a non-empty log covered by its first checkpoint, so that a lost log is detected even in a new store.
//
// It is also the type of the skippable records: those that must not keep an earlier release from opening the store, not even
// after a crash. Every release refuses a log with a record of an unknown type, and skips all records of this one. A skippable
// record has its own type in its first byte. The identity is text, and begins with a letter that is not the code of any record.
const RecordFormatted = wal.MaxType

// SalvageIncarnation is in the ballot that a salvage promises. No proposer has it in practice.
const SalvageIncarnation = 0

// MaxIdentityBytes is an upper bound for the size of the identity.
const MaxIdentityBytes = 1 << 10

// AppendSkippable appends the payload for a skippable record.
func AppendSkippable(payload []byte, rec protocol.Record) []byte {
	return rec.AppendTo(append(payload, byte(rec.Type())))
}

// UnwrapSkippable returns the own type and the body of a skippable record that this version knows, and any other record unchanged.
func UnwrapSkippable(typ uint8, payload []byte) (uint8, []byte) {
	if typ == RecordFormatted && len(payload) > 0 && protocol.RecordType(payload[0]).Known() {
		return payload[0], payload[1:]
	}
	return typ, payload
}

// RecordBytes returns an upper bound for the size of a record in the log. A store fits records
// into batches with it, and a node bounds its log.
func RecordBytes(rec protocol.Record) int {
	const overhead = 64
	switch rec := rec.(type) {
	case *protocol.Voted:
		return overhead + len(rec.Vote.Value)
	case *protocol.Learned:
		return overhead + len(rec.Decision.Value)
	}
	return overhead
}
