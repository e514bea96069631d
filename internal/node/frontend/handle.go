package frontend

import (
	"crypto/sha256"
	"encoding/binary"

	"paxos/protocol"
)

// A client uses its session by a handle. Ids are easy to guess, and a client that appends in another client's
// session takes its sequence numbers. So the low 32 bits of a handle depend on the nonce that opened the session.
//
// Invariants:
//   - A handle that any release has handed out stays valid as long as its session.
//   - A new handle is below 2^53, so that it survives a double.

const (
	checkBits = 32
	// shortIDs is the number of ids that fit the rest of 53 bits.
	shortIDs = 1 << (53 - checkBits)
)

// handleOf returns the handle of a session whose id is below shortIDs. Saved sessions may have it for any id.
func handleOf(id protocol.SessionID, n protocol.Nonce) protocol.SessionID {
	return id<<checkBits | protocol.SessionID(binary.LittleEndian.Uint32(n[:]))
}

// foldedHandleOf returns the handle of a session whose id is at least shortIDs. It has only the low bits
// of the id, so the check must tell apart sessions that share these, even if they have the same nonce.
func foldedHandleOf(id protocol.SessionID, n protocol.Nonce) protocol.SessionID {
	sum := sha256.Sum256(binary.LittleEndian.AppendUint64(n[:], uint64(id)))
	check := max(binary.LittleEndian.Uint32(sum[:]), 1) // the handle 0 means no session
	return (id%shortIDs)<<checkBits | protocol.SessionID(check)
}

// newHandle returns the handle for the client that has opened a session.
func newHandle(id protocol.SessionID, n protocol.Nonce) protocol.SessionID {
	if id < shortIDs {
		return handleOf(id, n)
	}
	return foldedHandleOf(id, n)
}

// sessionOf returns the session of a handle, if this server's list has it.
func (f *Frontend) sessionOf(handle protocol.SessionID) (id protocol.SessionID, known bool) {
	high := handle >> checkBits
	if nonce, known := f.list.Nonce(high); known && handleOf(high, nonce) == handle {
		return high, true
	}
	for id, nonce := range f.list.Nonces() {
		if id >= shortIDs && id%shortIDs == high && foldedHandleOf(id, nonce) == handle {
			return id, true
		}
	}
	return 0, false
}
