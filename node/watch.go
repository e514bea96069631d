package node

import (
	"paxos/protocol"
	"paxos/storage"
)

// Watch observes what a process does, for checks. Its functions are called by the
// goroutine that does it. Each of them may be nil. They must not modify or retain
// their arguments, except that values may be retained, because they never change.
type Watch struct {
	// Restored is called with the durable state found at the start.
	Restored func(storage.Restored)
	// Sent is called for every message at the moment when it leaves the process.
	// That includes the messages that a list server sends only to itself, and those
	// to its clients, which are not transmitted: its front end queries the list.
	Sent func(protocol.Send)
	// Queued is called with records that wait for the disk from now on.
	Queued func([]protocol.Record)
	// Durable is called with records after storage.Store.Commit has
	// returned nil, and before the messages that wait for them leave.
	Durable func([]protocol.Record)
	// Applied is called for each value that was applied to the list, in order.
	Applied func(i protocol.Instance, value []byte)
	// Installed is called when a peer's checkpoint has brought the list to instance i.
	Installed func(i protocol.Instance)
	// Checkpointed is called when the state at instance i
	// is durable, and everything up to it may be deleted.
	Checkpointed func(i protocol.Instance)
}
