package sealed

import (
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"math"
	"sync/atomic"

	"paxos/protocol"
)

// sealer is the sender's half of the protocol. Two datagrams must never have the same key and
// nonce: with GMAC, an attacker who sees two such datagrams can forge others. So the nonce
// contains the group and a number that only increases within the group, and a new sender ID,
// with a new key, is chosen before the numbers of a group run out. Uniqueness does not depend on
// the clock, which may be set back.
//
// It is not safe for concurrent use.
type sealer struct {
	keys  *keyring
	aead  cipher.AEAD
	next  [protocol.Groups]uint64 // next number for each group
	nonce nonce
	self  atomic.Uint64 // our sender ID; the opener reads it
}

func newSealer(keys *keyring) *sealer {
	s := &sealer{keys: keys}
	s.newSenderID()
	return s
}

// newSenderID chooses a new random sender ID.
func (s *sealer) newSenderID() {
	var random [8]byte
	rand.Read(random[:]) // never fails: the program would crash
	id := binary.LittleEndian.Uint64(random[:])
	s.aead = s.keys.sender(id)
	s.next = [protocol.Groups]uint64{}
	s.self.Store(id)
}

// seal appends payload and its trailer to b. payload must not overlap b.
func (s *sealer) seal(b []byte, group protocol.Group, now uint32, payload []byte) []byte {
	if s.next[group] > math.MaxUint32 {
		s.newSenderID()
	}
	st := stamp{sender: s.self.Load(), time: now, number: uint32(s.next[group])}
	s.next[group]++
	start := len(b)
	b = append(b, payload...)
	b = st.append(b)
	return s.aead.Seal(b, s.nonce.set(group, st), nil, b[start:])
}
