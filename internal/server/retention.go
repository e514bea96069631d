package server

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"

	"paxos/internal/server/jsonscan"
	"paxos/list"
	"paxos/protocol"
	"paxos/server/listclient"
)

// trim handles POST /v1/trim.
func (x *exchange) trim() error {
	var s jsonscan.Scanner
	before, given := uint64(0), false
	if err := x.parseBody(&s, []string{`"before"`}, func(string) { before, given = s.Uint(0, math.MaxUint64), true }); err != nil {
		return err
	}
	if !given {
		return bad(`expected "before", the index of the first value to keep`)
	}
	var first uint64
	err := x.changeFront(func(ctx context.Context) (err error) {
		first, err = x.s.engine.Trim(ctx, before)
		return err
	})
	if err != nil {
		return err
	}
	x.out = fmt.Appendf(x.out[:0], `{"first": %d}`+"\n", first)
	return x.reply()
}

// retention handles GET /v1/retention.
func (x *exchange) retention() error {
	q, err := x.query("consistency", "timeout")
	if err != nil {
		return err
	}
	if _, err := x.observe(q); err != nil {
		return err
	}
	return x.replyRetention(x.view.Front())
}

// setRetention handles POST /v1/retention. It replaces the whole policy.
// It ignores "first", so that a client can post the response to a GET back.
func (x *exchange) setRetention() error {
	var s jsonscan.Scanner
	var policy protocol.Retention
	fields, hasFirst := 0, false
	err := x.parseBody(&s, []string{`"max_bytes"`, `"max_entries"`, `"max_age_seconds"`, `"first"`}, func(name string) {
		fields++
		switch name {
		case `"max_bytes"`:
			policy.MaxBytes = s.Uint(0, math.MaxUint64)
		case `"max_entries"`:
			policy.MaxEntries = s.Uint(0, math.MaxUint64)
		case `"max_age_seconds"`:
			policy.MaxAgeSeconds = s.Uint(0, protocol.MaxAgeSeconds)
		case `"first"`:
			s.Uint(0, math.MaxUint64)
			hasFirst = true
		}
	})
	if err != nil {
		return err
	}
	if hasFirst && fields == 1 { // probably meant as a trim, but it would remove all limits
		return bad(`"first" cannot be set: to drop values, post {"before": INDEX} to /v1/trim; to remove all limits, post {}`)
	}
	if err := x.changeFront(func(ctx context.Context) error { return x.s.engine.SetRetention(ctx, policy) }); err != nil {
		return err
	}
	return x.replyRetention(x.s.engine.View().Front())
}

func (x *exchange) replyRetention(front list.Front) error {
	return x.replyJSON(struct {
		listclient.Retention
		First uint64 `json:"first"`
	}{listclient.Retention(front.Policy), front.First})
}

// changeFront calls change with the request's time limit, and returns the failure for its error.
func (x *exchange) changeFront(change func(context.Context) error) error {
	ctx, cancel, err := x.waitingOnly()
	if err != nil {
		return err
	}
	defer cancel()
	if err := change(ctx); err != nil {
		return refused(err)
	}
	return nil
}

// trimmed returns the failure for a read of a value below the first retained one.
func trimmed(index, first uint64) *failure {
	return &failure{status: http.StatusGone, Code: codeTrimmed, Outcome: notDone, First: &first,
		Message: fmt.Sprintf("value %d was trimmed; the list begins at index %d", index, first)}
}

// isTrimmed reports whether err is the failure for a value that was trimmed.
func isTrimmed(err error) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && f.Code == codeTrimmed
}

// readFailure returns the error to report if reading a value has failed with err.
func (s *Server) readFailure(index uint64, err error) error {
	if !errors.Is(err, list.ErrTrimmed) {
		return err
	}
	if first := s.engine.View().Front().First; index < first {
		return trimmed(index, first)
	}
	// The store can be ahead of the View, for example while a checkpoint of a peer is installed.
	return unavailable("value %d cannot be read while this server drops the front of its list", index)
}
