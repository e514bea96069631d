package listclient

import (
	"context"
	"crypto/rand"
	"fmt"

	"paxos/server/value"
)

// AppendAtomic appends 1 to 1,024 values at consecutive indexes, or none of them, exactly once. It returns the index of the
// first. Together, the values must fit one request: 1 MiB, unless the servers allow larger values.
//
// A Client has one such call in flight; others wait for their turn. It fails with
// ErrConflict while a server runs a release without atomic appends.
func (c *Client) AppendAtomic(ctx context.Context, values ...value.Value) (first uint64, err error) {
	return c.batches.append(ctx, c, appendBody{Values: values, Atomic: true})
}

// AppendIf is AppendAtomic if the list has exactly the given length. Otherwise the error is of class
// ErrConditionFailed, and Error.Length is the length that the list had. Of all
// calls with the same length, by any clients, at most one succeeds.
func (c *Client) AppendIf(ctx context.Context, length uint64, values ...value.Value) (first uint64, err error) {
	return c.batches.append(ctx, c, appendBody{Values: values, IfLength: &length})
}

// batchSession is the session of a client's atomic appends.
type batchSession struct {
	turn chan struct{} // holds a value while a call uses the fields below
	id   uint64        // 0: none is open
	next uint64        // number of the next value
}

func (s *batchSession) append(ctx context.Context, c *Client, body appendBody) (uint64, error) {
	if n := len(body.Values); n < 1 || n > maxBatch {
		return 0, &Error{Code: codeBadRequest, Outcome: NotDone, Message: fmt.Sprintf("%d values: an atomic append has 1 to %d", n, maxBatch)}
	}
	for _, v := range body.Values {
		if err := c.fits(v); err != nil {
			return 0, err
		}
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return 0, cancelled(NotDone, causeOf(ctx))
	}
	first, err := s.send(ctx, c, body)
	if err != nil && err.Code == codeExpired && err.Outcome == NotDone { // it was evicted while it was idle
		first, err = s.send(ctx, c, body)
	}
	if err != nil {
		return 0, err
	}
	return first, nil
}

// send appends in the session, which it opens if necessary. The caller has the turn.
func (s *batchSession) send(ctx context.Context, c *Client, body appendBody) (uint64, *Error) {
	if s.id == 0 {
		var nonce [16]byte
		rand.Read(nonce[:])
		opened, err := c.openSession(ctx, nonce)
		if err != nil {
			return 0, err.with(NotDone)
		}
		s.id, s.next = opened.ID, 1
	}
	body.Client, body.Seq = s.id, s.next
	indexes, err := c.appendIn(ctx, body)
	if err != nil && err.Code != codeCondition {
		s.id = 0 // the request may still use its numbers
		return 0, err
	}
	s.next += uint64(len(body.Values)) // also if the condition has failed
	if err != nil {
		return 0, err
	}
	return indexes[0], nil
}
