package protocol

import (
	"encoding/binary"
	"errors"
	"fmt"

	"paxos/internal/base/crc"
)

// A datagram consists of a header, a body and a checksum of both:
//
//	0   2  magic "PX"
//	2   1  version
//	3   1  message type
//	4   8  cluster
//	12  1  sender's role
//	13  3  zero
//	16  4  sender's id
//	20  8  sender's store
//	28  .. body
//	..  4  CRC-32C of all preceding bytes
const (
	// wireVersion is the version of the wire format.
	wireVersion = 2
	// FrameOverhead is the size of a datagram without its body, in bytes.
	FrameOverhead = headerSize + sumSize

	magic0, magic1 = 'P', 'X'
	headerSize     = 28
	sumSize        = 4
)

// Errors returned by DecodeMessage and Peek for datagrams that must be dropped.
var (
	ErrForeign   = errors.New("not one of our datagrams")
	ErrVersion   = errors.New("datagram of another version")
	ErrCluster   = errors.New("datagram of another cluster")
	ErrTruncated = errors.New("truncated datagram")
	ErrChecksum  = errors.New("datagram with a wrong checksum")
	ErrMalformed = errors.New("malformed message")
)

// AppendMessage appends m to b, encoded as a datagram from the given sender.
func AppendMessage(b []byte, cluster ClusterID, from Sender, m Message) []byte {
	start := len(b)
	b = append(b, magic0, magic1, wireVersion, byte(m.Type()))
	b = appendU64(b, uint64(cluster))
	b = append(b, byte(from.Role), 0, 0, 0)
	b = appendU32(b, uint32(from.ID))
	b = appendU64(b, uint64(from.Store))
	b = m.appendBody(b)
	return appendU32(b, crc.Of(b[start:]))
}

// DecodeMessage verifies and decodes a datagram. The message aliases data, and the
// cores keep parts of it, such as the value of a vote. So data must never be overwritten: read each
// datagram into new memory, or copy it. The error is, or wraps, one of the Err... values above.
func DecodeMessage(cluster ClusterID, data []byte) (Sender, Message, error) {
	from, typ, err := Peek(cluster, data)
	if err != nil {
		return Sender{}, nil, err
	}
	body := data[:len(data)-sumSize]
	if crc.Of(body) != binary.LittleEndian.Uint32(data[len(body):]) {
		return Sender{}, nil, ErrChecksum
	}
	m := newMessage(typ)
	if m == nil {
		return Sender{}, nil, fmt.Errorf("%w: unknown type %d", ErrMalformed, typ)
	}
	r := reader{rest: body[headerSize:]}
	m.decodeBody(&r)
	reserved := data[13] | data[14] | data[15]
	if r.failed || len(r.rest) != 0 || !m.valid() || !from.Role.Valid() || reserved != 0 {
		return Sender{}, nil, fmt.Errorf("%w: %s", ErrMalformed, typ)
	}
	return from, m, nil
}

// PeekCluster returns the cluster that a datagram is for, without verifying
// it, or 0 if it is not a datagram of this version.
func PeekCluster(data []byte) ClusterID {
	if len(data) < FrameOverhead || data[0] != magic0 || data[1] != magic1 || data[2] != wireVersion {
		return 0
	}
	return ClusterID(binary.LittleEndian.Uint64(data[4:]))
}

// Peek decodes the header of a datagram without verifying the
// checksum. That is enough to drop datagrams of other clusters, and
// the process's own, cheaply. The result must not reach a core.
func Peek(cluster ClusterID, data []byte) (Sender, MessageType, error) {
	switch {
	case len(data) < 4 || data[0] != magic0 || data[1] != magic1:
		return Sender{}, 0, ErrForeign
	case data[2] != wireVersion:
		return Sender{}, 0, fmt.Errorf("%w: %d, want %d", ErrVersion, data[2], wireVersion)
	case len(data) < FrameOverhead:
		return Sender{}, 0, ErrTruncated
	case ClusterID(binary.LittleEndian.Uint64(data[4:])) != cluster:
		return Sender{}, 0, ErrCluster
	}
	from := Sender{
		Peer:  Peer{Role(data[12]), NodeID(binary.LittleEndian.Uint32(data[16:]))},
		Store: StoreID(binary.LittleEndian.Uint64(data[20:])),
	}
	return from, MessageType(data[3]), nil
}
