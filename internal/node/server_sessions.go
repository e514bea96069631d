package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"paxos/internal/core/large"
	"paxos/internal/core/large/reference"
	"paxos/internal/node/frontend"
	"paxos/list"
	"paxos/protocol"
)

// The list skips a command whose number was used, whatever its payload is, and the front end answers with the
// position of the earlier command. So a server compares the payloads with the entries before it reports success.
// The list itself cannot: entries may be on the disk, and replicas differ in which ones they have dropped.

// appendIn implements AppendIn. The applied commands at the start of a request are compared
// before the others are sent, so that a refused request appends nothing.
func (s *Server) appendIn(ctx context.Context, session protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]Placed, error) {
	placed, err := s.placed(ctx, session, first, payloads, func() *frontend.Call {
		c := frontend.NewCall(payloads)
		c.AppliedFirst = true
		return s.calls.submitAppendIn(session, first, c)
	})
	if err != nil || len(placed) == len(payloads) {
		return placed, err
	}
	rest, err := s.appendIn(ctx, session, first+protocol.Seq(len(placed)), payloads[len(placed):])
	if err != nil {
		return nil, err
	}
	return append(placed, rest...), nil
}

// reusedError is the ErrConflict of a command whose number was used for another payload.
type reusedError struct{ seq protocol.Seq }

func (e reusedError) Error() string {
	return fmt.Sprintf("seq %d of the session was used for another value; open a session with a new random nonce", e.seq)
}

func (reusedError) Is(target error) bool { return target == ErrConflict }

// checkAnswer returns the error that replaces the front end's answer to a call in a session, or nil.
//
// Invariant: an error claims that nothing was done only if the call has appended none of its payloads, and never will.
func checkAnswer(view func() list.View, older list.ChunkSource, c *frontend.Call, first protocol.Seq, payloads [][]byte) error {
	select {
	case <-c.Done:
	default: // the event loop still owns the call
		return nil
	}
	var err error
	switch {
	case c.Err == nil || errors.Is(c.Err, ErrForgotten):
		err = checkRepeated(view(), older, c, first, payloads)
	case errors.Is(c.Err, ErrConflict):
		err = c.Err
	}
	// This server learned too late that a number was used. The list has taken the numbers that were still free.
	if errors.Is(err, ErrConflict) && c.Submitted && len(payloads) > 1 {
		return fmt.Errorf("%w: further values of the request may have been appended, but %w", ErrUnknown, err)
	}
	return err
}

// checkRepeated returns an error if the list has other payloads at the positions with which a call was answered.
func checkRepeated(view list.View, older list.ChunkSource, c *frontend.Call, first protocol.Seq, payloads [][]byte) error {
	equal, err := countEqual(view, older, c.Placed, payloads[c.Forgotten:])
	if err != nil {
		return fmt.Errorf("%w: compare the values with the list: %w", ErrUnknown, err)
	}
	if equal == len(c.Placed) {
		return nil
	}
	return reusedError{seq: first + protocol.Seq(c.Forgotten+equal)}
}

// countEqual returns the number of positions before the first one at which
// the list has another payload. An entry that was dropped or erased counts as equal.
func countEqual(view list.View, older list.ChunkSource, placed []Placed, payloads [][]byte) (equal int, err error) {
	for equal < len(placed) {
		err := view.Expecting(uint64(len(placed)-equal)).Read(placed[equal].Index, older, func(first uint64, _ int, block []byte) error {
			for stored := range list.WithParts(first, block) {
				if !stored.Erased() && !sameValue(stored.Payload, payloads[equal]) {
					return errDiffers
				}
				equal++
				if equal == len(placed) || placed[equal].Index != stored.Index+1 {
					return errNotAdjacent
				}
			}
			return nil
		})
		switch {
		case err == nil:
			return equal, fmt.Errorf("entry %d is beyond the end of the list", placed[equal].Index)
		case errors.Is(err, errDiffers):
			return equal, nil
		case errors.Is(err, list.ErrTrimmed):
			equal++
		case !errors.Is(err, errNotAdjacent):
			return equal, err
		}
	}
	return equal, nil
}

// These errors end a read of countEqual.
var (
	errDiffers     = errors.New("the entry has another payload")
	errNotAdjacent = errors.New("the next entry is not among the positions")
)

// sameValue reports whether two payloads stand for one value. Each attempt
// may store a large value at other entries, so only its checksum counts.
func sameValue(a, b []byte) bool {
	if large.IsReference(a) || large.IsReference(b) {
		return bytes.Equal(bareReference(a), bareReference(b))
	}
	return bytes.Equal(a, b)
}

// bareReference returns the reference to the value of a payload, without the entries of its data.
func bareReference(payload []byte) []byte {
	if !large.IsReference(payload) { // in a long atomic batch, the same value may be stored like a large one
		return large.Reference(payload, nil)
	}
	return payload[:min(len(payload), len(reference.Magic)+reference.LastHeader)]
}
