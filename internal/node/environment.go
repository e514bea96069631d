package node

import (
	"crypto/rand"
	"encoding/binary"
	"time"

	"paxos/internal/transport"
	"paxos/protocol"
	"paxos/storage"
)

// environment supplies a process's time and randomness, and observes it: everything that
// does not follow from the messages it receives. The zero value is the real one.
type environment struct {
	now       func() protocol.Time // monotonic, since the process's start
	began     time.Time            // when now was 0, for Transport.WakeAt
	random    func() uint64
	date      func() time.Time // continues while the process sleeps
	scheduler scheduler
	watch     Watch
}

func (w environment) withDefaults() environment {
	if w.now == nil {
		began := time.Now()
		w.began = began
		w.now = func() protocol.Time { return protocol.Time(time.Since(began)) }
	}
	if w.date == nil {
		w.date = time.Now
	}
	if w.scheduler == nil {
		w.scheduler = goroutineScheduler{}
	}
	if w.random == nil {
		w.random = randomUint64
	}
	return w
}

// nonce returns a random nonce, which identifies a session before it has an id.
func (w environment) nonce() (n protocol.Nonce) {
	for i := 0; i < len(n); i += 8 {
		binary.LittleEndian.PutUint64(n[i:], w.random())
	}
	return n
}

// store returns a random id for a new store, which is not 0.
func (w environment) store() protocol.StoreID {
	for {
		if id := protocol.StoreID(w.random()); id != 0 {
			return id
		}
	}
}

// randomUint64 returns a number from the system's cryptographic source.
func randomUint64() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:])
}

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

// A list server on a transport.Sleeper sleeps while its cluster has nothing to do. The cores do not
// know about it: the transport stops the clock from which they get their times.

// withClockOf returns w with the clock of a transport that lets the process sleep.
func (w environment) withClockOf(t transport.Transport) environment {
	if s, ok := t.(transport.Sleeper); ok && w.now == nil {
		began := s.Now()
		w.began = began
		w.now = func() protocol.Time { return protocol.Time(s.Now().Sub(began)) }
	}
	return w
}
