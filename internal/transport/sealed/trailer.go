package sealed

import (
	"encoding/binary"

	"paxos/protocol"
)

// A sealed datagram is its payload, followed by:
//
//	0   8  sender: random ID of the sending process
//	8   4  time: seconds since 1970 on the sender's clock, modulo 2^32
//	12  4  number: of the sender's datagrams to this group, from 0, without gaps
//	16  16 tag: AES-256-GMAC of the payload and all of the above
//
// Integers are little-endian, as in the rest of the datagram. The nonce is:
//
//	0   4  group
//	4   8  time and number, as in the trailer
const (
	// Trailer is the number of bytes that sealing adds to a datagram.
	Trailer = stampSize + tagSize

	stampSize = 16
	tagSize   = 16
	nonceSize = 12
)

// stamp is the content of a trailer without its tag.
type stamp struct {
	sender uint64
	time   uint32
	number uint32
}

func (s stamp) append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, s.sender)
	b = binary.LittleEndian.AppendUint32(b, s.time)
	return binary.LittleEndian.AppendUint32(b, s.number)
}

// readStamp decodes the stamp in the first stampSize bytes of b.
func readStamp(b []byte) stamp {
	return stamp{
		sender: binary.LittleEndian.Uint64(b),
		time:   binary.LittleEndian.Uint32(b[8:]),
		number: binary.LittleEndian.Uint32(b[12:]),
	}
}

// nonce is a buffer for nonces. It is a field of its user, because slices passed to a cipher.AEAD
// escape: a local variable would be allocated for each datagram.
type nonce [nonceSize]byte

// set sets n to the nonce of a datagram to group with stamp s, and returns it.
func (n *nonce) set(group protocol.Group, s stamp) []byte {
	binary.LittleEndian.PutUint32(n[0:], uint32(group))
	binary.LittleEndian.PutUint32(n[4:], s.time)
	binary.LittleEndian.PutUint32(n[8:], s.number)
	return n[:]
}

// after returns the number of seconds from time b to time a, which is negative if a is earlier.
// Times are modulo 2^32, so they must be within 68 years.
func after(a, b uint32) int64 { return int64(int32(a - b)) }
