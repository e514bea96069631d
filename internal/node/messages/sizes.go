package messages

import (
	"fmt"

	"paxos/internal/node/membership"
	"paxos/protocol"
)

// authTag is the space reserved in every datagram for an authentication tag, in bytes.
const authTag = 32

// Sizes are the limits that follow from the largest datagram, in bytes.
type Sizes struct {
	Body    int // a message's body
	Value   int // one batch of commands: fits the largest message that may carry it
	Submit  int // the commands of one Submit
	Payload int // one command
	Piece   int // the data of one Piece
	Page    int // a Promise or Decided in total
}

// SizesFor returns the limits for datagrams of at most maxDatagram bytes and the
// given number of acceptors, with space for membership.MaxAdded more. The largest
// message that contains a value is a Promise, with the bindings of all acceptors.
func SizesFor(maxDatagram, acceptors int) (Sizes, error) {
	body := min(maxDatagram, protocol.MaxDatagram) - protocol.FrameOverhead - authTag
	around := protocol.PageOverhead - protocol.BindingSize*max(protocol.MaxAcceptors-acceptors-membership.MaxAdded, 0) + protocol.VoteOverhead
	s := Sizes{
		Body:  body,
		Value: min(body-max(around, protocol.AcceptOverhead), protocol.MaxValue),
		Piece: body - protocol.PieceOverhead,
		Page:  body,
	}
	s.Submit = s.Value - protocol.ItemOverhead
	s.Payload = min(s.Submit-payloadLength, protocol.MaxPayload)
	if s.Payload < 1 {
		return Sizes{}, fmt.Errorf("datagrams of %d bytes are too small for %d acceptors", maxDatagram, acceptors)
	}
	return s, nil
}

// payloadLength bounds the length in front of a payload, in bytes.
const payloadLength = 3
