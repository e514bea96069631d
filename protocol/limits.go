package protocol

// Protocol constants. All replicas must use the same
// values, because the state of the list depends on them.
const (
	// MaxDatagram is the largest possible UDP payload, in bytes.
	MaxDatagram = 65507
	// MaxPayload is the maximum size of a command on any network, in bytes.
	MaxPayload = 16 << 10
	// MaxValue is the maximum size of a batch of commands, in bytes.
	MaxValue = 60 << 10
	// MaxLarge is the maximum size of a command or a list value that is stored in several payloads.
	MaxLarge = 8 << 20
	// MaxAcceptors is the maximum size of the membership; a Tally must fit one word.
	MaxAcceptors = 63
	// MaxSessions is the number of client sessions that the list
	// keeps. Opening another one evicts the least recently used.
	MaxSessions = 1024
	// SessionWindow is the maximum number of unacknowledged commands in a
	// session, and the number of its most recent results that are kept.
	SessionWindow = 1024
	// ChunkEntries is the number of list entries in an immutable chunk. Chunk
	// boundaries depend only on the list index, so all replicas have identical chunks.
	ChunkEntries = 1024
)
