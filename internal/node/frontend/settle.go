package frontend

import (
	"encoding/binary"
	"slices"

	"paxos/protocol"
)

// A command is settled if it is in the list or never will be. A call leaves the queue and the flight only
// when its commands are settled: they were applied, were never sent, or their session is no longer in the
// list. The one exception is Abandon. Calls keep their order, so the oldest one shows how far that has got.

// drain is a call that waits for the calls without a session up to a number.
type drain struct {
	call    *Call
	through uint64
}

// Drain answers a call when the commands of all earlier calls of Append are settled.
func (f *Frontend) Drain(c *Call) {
	if f.Waiting() >= MaxCalls {
		f.finish(c, ErrBusy)
		return
	}
	f.drains = append(f.drains, drain{call: c, through: f.appended})
}

// finishDrains answers the drains that no call precedes with err, and drops those for which no caller waits.
func (f *Frontend) finishDrains(err error) {
	f.drains = slices.DeleteFunc(f.drains, func(d drain) bool {
		if f.oldestCall() <= d.through {
			return !d.call.wanted()
		}
		f.finish(d.call, err)
		return true
	})
}

// oldestCall returns the number of the first call that is not settled, which may be a future one.
func (f *Frontend) oldestCall() uint64 {
	switch {
	case f.flight.len() > 0:
		return f.flight.front().number
	case f.queue.len() > 0:
		return f.queue.front().number
	}
	return f.appended + 1
}

// The nonce of a front end's own session ends with the id of its server, the owner. Only EarlierSessions
// reads it. Other nonces, also those of releases up to 0.4, have random bytes there.
const (
	ownerOffset = len(protocol.Nonce{}) - 4
	// noOwner marks a session that never has a command.
	noOwner protocol.NodeID = 0
)

func (f *Frontend) nonceFor(owner protocol.NodeID) protocol.Nonce {
	n := f.cfg.Nonce()
	binary.BigEndian.PutUint32(n[ownerOffset:], uint32(owner))
	return n
}

// OpenUnused opens a session whose only purpose is to make the list evict another one.
func (f *Frontend) OpenUnused(now protocol.Time, c *Call) { f.Open(now, f.nonceFor(noOwner), c) }

// EarlierSessions returns the sessions in the list that an earlier run of this server may have used.
// These include the sessions of former members, because a rebuild gives a server a new id.
func (f *Frontend) EarlierSessions(members []protocol.NodeID) (earlier []protocol.SessionID) {
	for id, n := range f.list.Nonces() {
		owner := protocol.NodeID(binary.BigEndian.Uint32(n[ownerOffset:]))
		ofPeer := owner != f.cfg.Self.ID && slices.Contains(members, owner)
		if n != f.nonce && owner != noOwner && !ofPeer {
			earlier = append(earlier, id)
		}
	}
	return earlier
}
