package listclient

import (
	"bytes"
	"context"
	"encoding/json"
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
// always safe: values that are in the list keep their positions.
//
// An error of class ErrForgotten means that the values were appended, but so long ago
// that their positions are no longer known; so does one of class ErrTrimmed. An error of class ErrExpired means that the
// list has dropped the session, and that the outcome of values sent earlier is unknown.
func (c *Client) AppendIn(ctx context.Context, session, first uint64, values []value.Value) ([]uint64, error) {
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false) // the body could become six times as long
	err := encoder.Encode(struct {
		Client uint64        `json:"client"`
		Seq    uint64        `json:"seq"`
		Values []value.Value `json:"values"`
	}{session, first, values})
	if err != nil {
		return nil, &Error{Code: codeBadRequest, Outcome: NotDone, Message: "encode the request", Err: err}
	}
	answer, failed := c.exchange(ctx, nil, c.appendRequest(body.Bytes()), true)
	if failed != nil {
		return nil, failed
	}
	type appended struct {
		Indexes []uint64 `json:"indexes"`
	}
	places, err := decode[appended](answer, Unknown)
	if err != nil {
		return nil, err
	}
	if len(places.Indexes) != len(values) {
		return nil, badAnswer("", fmt.Sprintf("%d indexes for %d values", len(places.Indexes), len(values)))
	}
	return places.Indexes, nil
}
