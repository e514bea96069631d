package catchup

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"paxos/internal/base/crc"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// An image is the state that a caller's state machine has written. It covers the start
// of the list, whose chunks may then be dropped (storage/image.go). A peer that lacks
// such chunks gets the image instead:
//
//   - The head that it fetches is followed by a trailer, which describes the images at
//     the same point in time. A store without images sends no trailer.
//   - The pieces of the image are fetched like chunks, but from one peer only, because
//     the images of two stores differ.
//   - The head, the image and the remaining chunks become durable in one transaction.

// PieceNumber returns the blob number of a piece of an image.
func PieceNumber(generation, piece uint32) uint64 { return uint64(generation)<<32 | uint64(piece) }

func pieceOf(number uint64) (generation, piece uint32) { return uint32(number >> 32), uint32(number) }

// maxGeneration is the largest generation that fits a blob number.
const maxGeneration = 1<<31 - 1

// The trailer of a head, little-endian:
//
//	0   4   magic "PXIM"
//	4   32  the newest image: index 8, generation 4, pieces 4, bytes 8, sum 8
//	36  8   chunks below this number are dropped
//	44  4   CRC-32C of all preceding bytes
const (
	trailerMagic = "PXIM"
	trailerSize  = 48
)

// Trailer describes the images of a store.
type Trailer struct {
	Image storage.Image
	Kept  uint64
}

// AppendTrailer appends the trailer to a head, or nothing if there is no image.
func AppendTrailer(head []byte, named storage.Images) []byte {
	if named.Newest.Index == 0 || head == nil {
		return head
	}
	start := len(head)
	head = append(head, trailerMagic...)
	head, err := binary.Append(head, binary.LittleEndian, Trailer{named.Newest, named.Kept})
	if err != nil {
		panic(fmt.Sprintf("catchup: the trailer has a field of no fixed size: %v", err))
	}
	return binary.LittleEndian.AppendUint32(head, crc.Of(head[start:]))
}

// SplitTrailer splits a received head from its trailer, if there is one.
func SplitTrailer(data []byte) (head []byte, t Trailer, found bool) {
	start := len(data) - trailerSize
	if start < 0 || !bytes.HasPrefix(data[start:], []byte(trailerMagic)) {
		return data, t, false
	}
	end := len(data) - 4
	if crc.Of(data[start:end]) != binary.LittleEndian.Uint32(data[end:]) {
		return data, t, false
	}
	if _, err := binary.Decode(data[start+4:end], binary.LittleEndian, &t); err != nil {
		return data, t, false
	}
	return data[:start], t, true
}

// Check returns an error if the trailer is impossible for a head with that many chunks (rule 11).
func (t *Trailer) Check(chunks uint64) error {
	i, pieces := t.Image, uint64(t.Image.Pieces)
	if i.Index == 0 || i.Generation == 0 || i.Generation > maxGeneration ||
		i.Bytes < pieces || i.Bytes > pieces*list.MaxRawPiece || t.Kept > i.Front(chunks) {
		return fmt.Errorf("a head with an impossible image: %+v, chunks below %d dropped of %d", i, t.Kept, chunks)
	}
	return nil
}

// MostEntries returns the maximum length of the list of a peer that
// had length entries at the instance applied: only entries decided
// since can follow, and each takes at least one byte of a value.
func MostEntries(applied, decided protocol.Instance, length uint64) uint64 {
	if decided <= applied {
		return min(length, storage.MaxImageIndex)
	}
	since := min(uint64(decided-applied), storage.MaxImageIndex/protocol.MaxValue)
	return min(length+since*protocol.MaxValue, storage.MaxImageIndex)
}
