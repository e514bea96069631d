package listclient

import (
	"context"
	"fmt"

	"paxos/server/value"
)

// Session is a session of the list whose values the caller numbers,
// so that a restarted program can continue without appending anything
// twice. Client.Append does not need one: the client has its own.
type Session struct {
	ID     uint64 // identifies the session in requests
	Window uint64 // maximum number of values in flight
}

// OpenSession opens the session for a nonce, or returns the existing one. If
// the list has dropped that session, it opens another one with another ID.
// So to continue an old session, keep its ID instead of opening it again.
func (c *Client) OpenSession(ctx context.Context, nonce [16]byte) (Session, error) {
	s, err := c.openSession(ctx, nonce)
	if err != nil {
		return s, err.with(NotDone)
	}
	return s, nil
}

// AppendIn appends values with the numbers first, first+1, ... of a session,
// and returns their indexes. It repeats the request until it gets a response,
// at most for Config.GiveUp. Another call with the same numbers and values is
// always safe: values that are in the list keep their positions. If the list
// has another value for one of the numbers, the error is of class ErrConflict.
//
// An error of class ErrForgotten means that the values were appended, but so long ago
// that their positions are no longer known; so does one of class ErrTrimmed. An error of class ErrExpired means that the
// list has dropped the session, and that the outcome of values sent earlier is unknown.
func (c *Client) AppendIn(ctx context.Context, session, first uint64, values []value.Value) ([]uint64, error) {
	indexes, err := c.appendIn(ctx, appendBody{Client: session, Seq: first, Values: values})
	switch {
	case err == nil:
		return indexes, nil
	case err.Code == codeExpired: // an earlier call may have sent the same numbers
		return nil, err.with(Unknown)
	}
	return nil, err
}

// appendIn repeats a request until it gets a response, and returns the indexes of its values.
func (c *Client) appendIn(ctx context.Context, body appendBody) ([]uint64, *Error) {
	text := body.encode()
	answer, failed := c.exchange(ctx, nil, appendRequest(text, len(text)))
	if failed != nil {
		return nil, failed
	}
	appended := appendAnswer{Indexes: make([]uint64, 0, len(body.Values))}
	if !appended.parse(answer) || len(appended.Indexes) != len(body.Values) {
		return nil, badAnswer("", fmt.Sprintf("to an append of length %d: %.100q", len(body.Values), answer))
	}
	return appended.Indexes, nil
}
