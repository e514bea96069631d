package wal

import (
	"bytes"
	"errors"
	"fmt"

	"paxos/internal/base/crc"
)

const (
	headerBytes   = 64
	formatVersion = 1
)

var magic = []byte("\x89WALSEG\n")

var errVersion = errors.New("format version")

// header is the header of a segment file.
type header struct {
	id    uint64 // of the segment
	logID uint64
	size  int64 // of the file, in bytes
	// resumes is set in a segment that Salvage has begun: the acknowledged batches before the segment end there.
	resumes Position
}

func (h header) encode() []byte {
	buf := make([]byte, headerBytes)
	copy(buf, magic)
	order.PutUint32(buf[8:], formatVersion)
	order.PutUint32(buf[12:], headerBytes)
	order.PutUint64(buf[16:], h.id)
	order.PutUint64(buf[24:], h.logID)
	order.PutUint64(buf[32:], uint64(h.size))
	order.PutUint64(buf[40:], h.resumes.Segment)
	order.PutUint64(buf[48:], uint64(h.resumes.Offset))
	order.PutUint32(buf[headerBytes-4:], crc.Of(buf[:headerBytes-4]))
	return buf
}

// decodeHeader returns an error that describes the fault if buf is not a valid
// header of this version.
func decodeHeader(buf []byte) (header, error) {
	switch {
	case len(buf) < headerBytes:
		return header{}, fmt.Errorf("no room for a header: %d bytes", len(buf))
	case !bytes.Equal(buf[:len(magic)], magic):
		return header{}, fmt.Errorf("not the header of a segment: it begins %x", buf[:len(magic)])
	case order.Uint32(buf[headerBytes-4:]) != crc.Of(buf[:headerBytes-4]):
		return header{}, fmt.Errorf("the header's checksum is wrong")
	case order.Uint32(buf[8:]) != formatVersion:
		return header{}, fmt.Errorf("%w %d, this program knows %d", errVersion, order.Uint32(buf[8:]), formatVersion)
	}
	return header{
		id:      order.Uint64(buf[16:]),
		logID:   order.Uint64(buf[24:]),
		size:    int64(order.Uint64(buf[32:])),
		resumes: Position{Segment: order.Uint64(buf[40:]), Offset: int64(order.Uint64(buf[48:]))},
	}, nil
}
