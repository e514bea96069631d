package skippable

import (
	"paxos/protocol"
	"paxos/wal"
)

// Type is the type in the log of all skippable records, and of the identity.
const Type = wal.MaxType

// Append appends the payload for a skippable record.
func Append(payload []byte, rec protocol.Record) []byte {
	return rec.AppendTo(append(payload, byte(rec.Type())))
}

// Unwrap returns the own type and the body of a skippable record that this version knows, and any other record unchanged.
func Unwrap(typ uint8, payload []byte) (uint8, []byte) {
	if typ == Type && len(payload) > 0 && protocol.RecordType(payload[0]).Known() {
		return payload[0], payload[1:]
	}
	return typ, payload
}
