package backup

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"paxos/internal/base/crc"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// A file is a header followed by frames: one with the head of the list, one for each chunk in
// ascending order, and the end. All integers are little endian.
//
// If an image of a program's state replaces the front of the list (storage/image.go), the version
// is 2. The head is then followed by a frame that describes the image and one for each of its
// pieces in ascending order, and the chunks that the image covers are left out.
//
// The chunks below the floor of a trimmed list are left out, too. Its head shows that (list.Front).
// The trimmed values in later chunks and in the head are replaced by placeholders (list.Entry.Erased).
//
//	header             0  8  magic "\x89PXBACK\n"
//	                   8  4  format version: 1; with an image 2
//	                  12  4  bytes of the header, 64
//	                  16  8  cluster that the list comes from
//	                  24  8  applied instance
//	                  32  8  entries of the list
//	                  40  8  chunks
//	                  48  8  creation time: milliseconds since 1970
//	                  56  1  role that the list comes from (protocol.Role); 0: a list server or a
//	                         program's node
//	                  57  3  zeros
//	                  60  4  CRC-32C of bytes 0 to 59
//	frame              0  4  kind: 1 head, 2 chunk, 3 end, 4 image, 5 piece
//	                   4  4  bytes of the payload
//	                   8  8  number: of the chunk or piece; chunks of the list for the end
//	                  16  n  payload
//	                16+n  4  CRC-32C of bytes 0 to 15+n, seeded with the checksum
//	                         of the previous frame (of the header, for the first)
//
// The payload of the head is one zstd frame with the head as package list encodes it. The
// payload of a chunk is the chunk as the list encodes it, which includes compression. The
// payload of the end is the SHA-256 of everything before the end frame. Nothing follows the
// end. The payload of the image is its index (8 bytes), the number of its pieces (4), their
// size before encoding (8), and their checksum (8), as in the store. The payload of a piece
// is the piece as the list encodes it.
//
// If the founding of the list is known, the payload of the head begins with a skippable zstd frame (RFC 8878)
// that holds its id (8 bytes). That is zstd's place for metadata, so earlier releases read such a backup.
const (
	magic        = "\x89PXBACK\n"
	listVersion  = 1
	imageVersion = 2
	headerBytes  = 64
	frameBytes   = 16
	sumBytes     = 4
	imageBytes   = 28

	foundingFrame = "\x50\x2a\x4d\x18\x08\x00\x00\x00" // the magic number of a skippable frame, and its size

	kindHead  = 1
	kindChunk = 2
	kindEnd   = 3
	kindImage = 4
	kindPiece = 5
)

// Limits of a frame's payload, in bytes.
const (
	// maxHead is far above the size of a head: 1,024 sessions of about 10 KiB each,
	// and less than a chunk of entries.
	maxHead  = 64 << 20
	maxChunk = list.MaxRawChunk + 64
	maxPiece = list.MaxRawPiece + 64
)

// ErrCorrupt is wrapped by the errors for a file that is not a backup, is incomplete, or was
// changed. These errors name the offset.
var ErrCorrupt = errors.New("backup is damaged")

// Header describes a backup.
type Header struct {
	// Role is the role that the list comes from. The entries of servers are values; those of other
	// roles are lines as clients sent them.
	Role    protocol.Role
	Cluster protocol.ClusterID // that the list comes from
	Applied protocol.Instance  // last applied instance
	Length  uint64             // entries
	Chunks  uint64             // Length / protocol.ChunkEntries
	Made    time.Time          // to the millisecond
	// Image replaces the front of the list; its Index is 0 if the list is complete. It may cover
	// more entries than the list has. Its Generation is 0.
	Image storage.Image

	// Fragments is how many of the entries hold data of large values. Only readers set it, from the head.
	Fragments uint64
	// Front describes what was trimmed from the list. It is taken from the head.
	Front list.Front
	// Founding is the founding of Cluster that the list comes from; 0: unknown.
	Founding protocol.FoundingID
}

// First returns the number of the first chunk in the backup. Those before it are trimmed, or the image covers them.
func (h Header) First() uint64 { return max(h.Image.Front(h.Chunks), h.Front.Floor) }

// encode returns the encoded header. The image is described in a frame of its own.
func (h *Header) encode(version uint32) []byte {
	b := binary.LittleEndian.AppendUint32([]byte(magic), version)
	b = binary.LittleEndian.AppendUint32(b, headerBytes)
	for _, field := range []uint64{uint64(h.Cluster), uint64(h.Applied), h.Length, h.Chunks, uint64(h.Made.UnixMilli())} {
		b = binary.LittleEndian.AppendUint64(b, field)
	}
	role := byte(h.Role)
	if h.Role == protocol.RoleServer {
		role = 0
	}
	b = append(b, role, 0, 0, 0)
	return binary.LittleEndian.AppendUint32(b, crc.Of(b))
}

// decodeHeader accepts only what encode returns.
func decodeHeader(b []byte) (h Header, version uint32, err error) {
	if string(b[:len(magic)]) != magic {
		return h, 0, errors.New("not a backup file")
	}
	if version = binary.LittleEndian.Uint32(b[8:]); version != listVersion && version != imageVersion {
		return h, 0, fmt.Errorf("unsupported format version %d, want %d or %d", version, listVersion, imageVersion)
	}
	field := func(at int) uint64 { return binary.LittleEndian.Uint64(b[at:]) }
	h = Header{
		Role:    cmp.Or(protocol.Role(b[56]), protocol.RoleServer),
		Cluster: protocol.ClusterID(field(16)), Applied: protocol.Instance(field(24)), Length: field(32), Chunks: field(40),
		Made: time.UnixMilli(int64(field(48))),
	}
	if string(h.encode(version)) != string(b) {
		return h, 0, errors.New("header checksum mismatch")
	}
	if h.Role != protocol.RoleServer && h.Role != protocol.RoleAcceptor && h.Role != protocol.RoleLearner {
		return h, 0, fmt.Errorf("role %s has no list", h.Role)
	}
	if h.Chunks != h.Length/protocol.ChunkEntries {
		return h, 0, fmt.Errorf("chunk count %d does not match %d entries", h.Chunks, h.Length)
	}
	return h, version, nil
}

// encodeFounding returns what precedes the compressed head.
func encodeFounding(id protocol.FoundingID) []byte {
	if id == 0 {
		return nil
	}
	return binary.LittleEndian.AppendUint64([]byte(foundingFrame), uint64(id))
}

// decodeFounding returns the founding in the payload of a head, or 0 if it has none.
func decodeFounding(payload []byte) protocol.FoundingID {
	id, found := bytes.CutPrefix(payload, []byte(foundingFrame))
	if !found || len(id) < 8 {
		return 0
	}
	return protocol.FoundingID(binary.LittleEndian.Uint64(id))
}

func encodeImage(i storage.Image) []byte {
	b := binary.LittleEndian.AppendUint64(nil, i.Index)
	b = binary.LittleEndian.AppendUint32(b, i.Pieces)
	b = binary.LittleEndian.AppendUint64(b, i.Bytes)
	return binary.LittleEndian.AppendUint64(b, i.Sum)
}

// decodeImage rejects impossible values.
func decodeImage(b []byte) (i storage.Image, err error) {
	if len(b) != imageBytes {
		return i, fmt.Errorf("invalid image frame size: %d bytes", len(b))
	}
	i.Index, i.Pieces = binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint32(b[8:])
	i.Bytes, i.Sum = binary.LittleEndian.Uint64(b[12:]), binary.LittleEndian.Uint64(b[20:])
	if pieces := uint64(i.Pieces); i.Index == 0 || i.Index > storage.MaxImageIndex || i.Bytes < pieces || i.Bytes > pieces*list.MaxRawPiece {
		return i, fmt.Errorf("invalid image: %+v", i)
	}
	return i, nil
}
