package stream

import (
	"encoding/binary"
	"fmt"

	"paxos/internal/transport"
	"paxos/protocol"
)

const (
	// frameHeader is the size of a frame's header: a little-endian word with the length of the
	// datagram in the low 24 bits and the group in the high 8.
	frameHeader = 4
	lengthBits  = 24
	maxFrame    = frameHeader + protocol.MaxDatagram
)

// appendFrame appends d as a frame. The caller has checked the size of d.
func appendFrame(b []byte, d transport.Datagram) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(d.Data))|uint32(d.Group)<<lengthBits)
	return append(b, d.Data...)
}

// firstFrame returns the size and group of the first frame in b, or 0 if it is not complete.
// It checks the header first, so that no memory is allocated for an invalid frame (rule 11).
func firstFrame(b []byte) (size int, group protocol.Group, err error) {
	if len(b) < frameHeader {
		return 0, 0, nil
	}
	word := binary.LittleEndian.Uint32(b)
	length, group := int(word&(1<<lengthBits-1)), protocol.Group(word>>lengthBits)
	switch {
	case length > protocol.MaxDatagram:
		return 0, 0, fmt.Errorf("%w: %d bytes, the limit is %d", errTooLarge, length, protocol.MaxDatagram)
	case length == 0:
		return 0, 0, fmt.Errorf("%w: empty", errFrame)
	case group >= protocol.Groups:
		return 0, 0, fmt.Errorf("%w: unexpected %s", errFrame, group)
	case len(b) < frameHeader+length:
		return 0, 0, nil
	}
	return frameHeader + length, group, nil
}
