package sealed

import (
	"crypto/cipher"

	"paxos/protocol"
)

// verdict is the result of verifying a datagram.
type verdict int

const (
	admitted    verdict = iota
	unauthentic         // no trailer, altered, or sealed with another key
	stale               // its time differs too much from the local clock
	replayed            // received before, too old to decide, or sent by this process
	tableFull           // from a new sender, but the table of senders is full
	verdicts
)

// opener is the receiver's half of the protocol. It is not safe for concurrent use.
type opener struct {
	keys      *keyring
	senders   senders
	tolerance int64         // seconds
	self      func() uint64 // returns our own sender ID
	nonce     nonce
}

// open verifies a datagram received from group and returns its payload. Before the tag is
// verified, it uses only the sender ID, which selects the key, and stores nothing.
func (o *opener) open(group protocol.Group, now uint32, data []byte) ([]byte, verdict) {
	if len(data) < Trailer {
		return nil, unauthentic
	}
	payload := data[: len(data)-Trailer : len(data)-Trailer]
	st := readStamp(data[len(payload):])
	aead := o.cipher(st.sender)
	signed := len(data) - tagSize
	if _, err := aead.Open(nil, o.nonce.set(group, st), data[signed:], data[:signed]); err != nil {
		return nil, unauthentic
	}
	if v := o.checkFresh(aead, group, now, st); v != admitted {
		return nil, v
	}
	return payload, admitted
}

// cipher returns the cipher of a sender, whether or not it is known.
func (o *opener) cipher(id uint64) cipher.AEAD {
	if one := o.senders.known[id]; one != nil {
		return one.aead
	}
	return o.keys.sender(id)
}

// checkFresh checks that an authentic datagram is fresh and not a replay. It checks freshness first,
// because senders are forgotten when their datagrams are stale.
func (o *opener) checkFresh(aead cipher.AEAD, group protocol.Group, now uint32, st stamp) verdict {
	age := after(now, st.time)
	if age > o.tolerance || age < -o.tolerance {
		return stale
	}
	if st.sender == o.self() {
		return replayed // reflected by an attacker; node also drops our own messages
	}
	one := o.senders.find(st, aead, now, o.tolerance)
	if one == nil {
		return tableFull
	}
	if !one.windows[group].admit(st.number) {
		return replayed
	}
	if after(st.time, one.newest) > 0 {
		one.newest = st.time
	}
	return admitted
}
