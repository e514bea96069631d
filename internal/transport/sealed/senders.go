package sealed

import (
	"crypto/cipher"
	"maps"

	"paxos/protocol"
)

// maxSenders is the maximum number of senders to remember (rule 8), each with 2.5 KB. Only
// senders with the key are stored. Every start of a process is a new sender, which is remembered
// while its last datagram is fresh.
const maxSenders = 1024

// sender is the state of one sender.
type sender struct {
	aead    cipher.AEAD
	newest  uint32 // the latest time in any admitted datagram
	windows [protocol.Groups]window
}

// senders holds the state that detects replays.
//
// A sender is removed only when its newest datagram is stale, because then none of its
// datagrams can be replayed. If the table is full, datagrams of new senders are refused
// until a sender can be removed.
type senders struct {
	known map[uint64]*sender
	limit int
	swept uint32 // time of the last sweep
}

func newSenders(most int) senders { return senders{known: make(map[uint64]*sender), limit: most} }

// find returns the state of a sender and adds it if necessary. It returns nil if the table is
// full. It removes stale senders at most once a second, to limit the cost when the table is full.
func (s *senders) find(st stamp, aead cipher.AEAD, now uint32, tolerance int64) *sender {
	if one := s.known[st.sender]; one != nil {
		return one
	}
	if len(s.known) >= s.limit && s.swept != now {
		s.swept = now
		maps.DeleteFunc(s.known, func(_ uint64, one *sender) bool { return after(now, one.newest) > tolerance })
	}
	if len(s.known) >= s.limit {
		return nil
	}
	one := &sender{aead: aead, newest: st.time}
	s.known[st.sender] = one
	return one
}
