package notes

import (
	"bytes"
	"errors"
	"maps"
	"slices"

	"paxos/protocol"
)

// magic begins the piece of an image that has the State. It is arbitrary, so that no snapshot begins with it by chance.
const magic = "\x89paxos-notes\x00\xd3\x5e\x91\x0b\x7c\xe8\x01"

// positionID is not the ID of any member. Its value in a piece is State.Position.
const positionID protocol.NodeID = 0

// Piece returns the first piece of an image, or nil if the image needs none. After the magic follow the
// time and the term, of 8 bytes each, and for each value the member (4 bytes), its length (2) and its bytes.
func (s *State) Piece() []byte {
	if s.Nanos == 0 && s.Term == 0 && len(s.Metadata) == 0 && s.Position == 0 {
		return nil
	}
	return s.encode()
}

// Before returns the piece that must precede the machine's first piece in an image without
// a State, or nil. It is needed if that piece would be mistaken for a State.
func Before(first []byte) []byte {
	if !bytes.HasPrefix(first, []byte(magic)) {
		return nil
	}
	return new(State).encode()
}

func (s *State) encode() []byte {
	piece := order.AppendUint64(order.AppendUint64([]byte(magic), uint64(s.Nanos)), s.Term)
	if s.Position != 0 {
		piece = appendValue(piece, positionID, string(order.AppendUint64(nil, s.Position)))
	}
	for _, id := range slices.Sorted(maps.Keys(s.Metadata)) {
		piece = appendValue(piece, id, s.Metadata[id])
	}
	return piece
}

func appendValue(piece []byte, id protocol.NodeID, value string) []byte {
	piece = order.AppendUint32(piece, uint32(id))
	piece = order.AppendUint16(piece, uint16(len(value)))
	return append(piece, value...)
}

var errShort = errors.New("the engine's state in the image is incomplete")

// ReadPiece returns the State in the first piece of an image. If found is false, the piece belongs to the machine.
func ReadPiece(piece []byte) (s State, found bool, err error) {
	rest, found := bytes.CutPrefix(piece, []byte(magic))
	if !found {
		return s, false, nil
	}
	if len(rest) < 16 {
		return s, true, errShort
	}
	s.Nanos, s.Term, s.Metadata = int64(order.Uint64(rest)), order.Uint64(rest[8:]), map[protocol.NodeID]string{}
	for rest = rest[16:]; len(rest) > 0; {
		if len(rest) < 6 || len(rest) < 6+int(order.Uint16(rest[4:])) {
			return s, true, errShort
		}
		end := 6 + int(order.Uint16(rest[4:]))
		value := rest[6:end]
		if id := protocol.NodeID(order.Uint32(rest)); id == positionID && len(value) == 8 {
			s.Position = order.Uint64(value)
		} else {
			s.Metadata[id] = string(value)
		}
		rest = rest[end:]
	}
	return s, true, nil
}
