package logged

import "paxos/protocol"

// Bytes returns an upper bound for the size of a record in the log.
func Bytes(rec protocol.Record) int {
	const overhead = 64
	switch rec := rec.(type) {
	case *protocol.Voted:
		return overhead + len(rec.Vote.Value)
	case *protocol.Learned:
		return overhead + len(rec.Decision.Value)
	}
	return overhead
}
