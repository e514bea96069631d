package server

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"

	"paxos/internal/node"
	"paxos/internal/server/jsonscan"
	"paxos/list"
	"paxos/protocol"
)

// maxBatch is the maximum number of values in one append request.
const maxBatch = 1024

// appendRequest is the body of POST /v1/list, without its values.
type appendRequest struct {
	batch    bool // the response has indexes, not one index
	session  protocol.SessionID
	first    protocol.Seq
	atomic   bool
	ifLength *uint64 // nil: there is no condition
}

// append handles POST /v1/list.
func (x *exchange) append() error {
	req, err := x.parseAppend()
	if err != nil {
		return err
	}
	placed, err := x.appendValues(req)
	if err != nil {
		return err
	}
	if req.batch {
		x.out = append(x.out[:0], `{"indexes": [`...)
		for i, p := range placed {
			if i > 0 {
				x.out = append(x.out, ',')
			}
			x.out = strconv.AppendUint(x.out, p.Index, 10)
		}
		x.out = append(x.out, ']')
	} else {
		x.out = append(x.out[:0], `{"index": `...)
		x.out = strconv.AppendUint(x.out, placed[0].Index, 10)
	}
	highest := protocol.Instance(0)
	for _, p := range placed {
		highest = max(highest, p.Instance)
	}
	x.out = append(x.out, `, "instance": `...)
	x.out = strconv.AppendUint(x.out, uint64(highest), 10)
	x.out = append(x.out, "}\n"...)
	return x.reply()
}

// parseAppend parses the body: the values into x.payloads, the other fields into req.
func (x *exchange) parseAppend() (req appendRequest, err error) {
	var s jsonscan.Scanner
	single, notAtomic := false, false
	x.payloads = x.payloads[:0]
	err = x.parseBody(&s, []string{`"value"`, `"values"`, `"client"`, `"seq"`, `"atomic"`, `"if_length"`}, func(name string) {
		switch name {
		case `"value"`:
			single = true
			x.takeValue(&s)
		case `"values"`:
			req.batch = true
			s.Array(func() { x.takeValue(&s) })
		case `"client"`:
			req.session = protocol.SessionID(s.Uint(1, math.MaxUint64))
		case `"seq"`:
			req.first = protocol.Seq(s.Uint(1, math.MaxUint64-maxBatch))
		case `"atomic"`:
			req.atomic = s.Bool()
			notAtomic = !req.atomic
		case `"if_length"`:
			req.ifLength = new(s.Uint(0, math.MaxUint64))
		}
	})
	switch {
	case err != nil:
		return req, err
	case single == req.batch:
		return req, bad(`expected either "value" or "values"`)
	case len(x.payloads) == 0:
		return req, bad(`"values" must not be empty`)
	case (req.session == 0) != (req.first == 0):
		return req, bad(`"client" and "seq" must be given together`)
	case notAtomic && req.ifLength != nil:
		return req, bad(`"if_length" implies "atomic": true`)
	}
	req.atomic = req.atomic && len(x.payloads) > 1 || req.ifLength != nil // one value is always atomic
	return req, nil
}

// takeValue parses a value and adds it to x.payloads.
func (x *exchange) takeValue(s *jsonscan.Scanner) {
	switch text := s.Value(); {
	case len(text) > x.s.limits.ValueBytes:
		s.Stop(tooLarge("values are limited to %d bytes of JSON, this one has %d; the server's --max-value sets the limit", x.s.limits.ValueBytes, len(text)))
	case len(x.payloads) == maxBatch:
		s.Stop(bad("too many values in a request: the limit is %d", maxBatch))
	default:
		x.payloads = append(x.payloads, text)
	}
}

// appendPayloads appends x.payloads to the list, within a session if the request has one.
func (x *exchange) appendPayloads(req appendRequest) ([]node.Placed, error) {
	ctx, cancel, err := x.waitingOnly()
	if err != nil {
		return nil, err
	}
	defer cancel()
	if !x.s.appends.acquire(1) {
		return nil, busy("too many pending append requests: the limit is %d", x.s.limits.Appends)
	}
	defer x.s.endAppend()
	if err := x.s.awaitPredecessors(ctx, req, len(x.payloads)); err != nil {
		return nil, err
	}
	placed, err := x.submit(ctx, req)
	if err != nil {
		x.s.gaps.forget(req.session)
		x.body, x.payloads = nil, nil // the engine may still read them, so they are not reused
		return nil, err
	}
	x.s.metrics.appends.Add(float64(len(placed)))
	return placed, nil
}

// appendValues is appendPayloads with the indexes that clients see.
func (x *exchange) appendValues(req appendRequest) ([]node.Placed, error) {
	placed, err := x.appendPayloads(req)
	if err != nil {
		return nil, err
	}
	switch err := x.s.toValueIndexes(placed); {
	case errors.Is(err, list.ErrTrimmed):
		first := x.s.engine.View().Front().First
		return nil, &failure{status: http.StatusGone, Code: codeTrimmed, Outcome: done, First: &first,
			Message: "the values were appended, but at least one was trimmed since, and its index is no longer known"}
	case err != nil:
		return nil, appendedButUnread(err)
	}
	return placed, nil
}

// submit passes x.payloads to the engine.
func (x *exchange) submit(ctx context.Context, req appendRequest) ([]node.Placed, error) {
	if err := x.storeLarge(ctx, req); err != nil {
		return nil, err
	}
	switch {
	case req.atomic:
		return x.s.engine.AppendAtomic(ctx, node.Atomic{Session: req.session, First: req.first, IfLength: req.ifLength}, x.payloads)
	case req.session != 0:
		return x.s.engine.AppendIn(ctx, req.session, req.first, x.payloads)
	}
	return x.s.engine.Append(ctx, x.payloads)
}

// toValueIndexes replaces the indexes of entries by those of their values, which clients see.
func (s *Server) toValueIndexes(placed []node.Placed) (err error) {
	view, previous := s.engine.View(), uint64(0)
	for i, p := range placed {
		if i > 0 && p.Index == previous+1 {
			placed[i].Index = placed[i-1].Index + 1
		} else if placed[i].Index, err = view.ValueIndex(p.Index, s.chunks); err != nil {
			return err
		}
		previous = p.Index
	}
	return nil
}

// appendedButUnread returns the failure for an error in reading the list after an append.
func appendedButUnread(err error) *failure {
	f := failureOf(fmt.Errorf("the value was appended, but the list cannot be read: %w", err))
	f.Outcome = done
	return f
}

// openSession handles POST /v1/sessions.
func (x *exchange) openSession() error {
	nonce, err := x.parseNonce()
	if err != nil {
		return err
	}
	ctx, cancel, err := x.waitingOnly()
	if err != nil {
		return err
	}
	defer cancel()
	if !x.s.appends.acquire(1) {
		return busy("too many pending append requests: the limit is %d", x.s.limits.Appends)
	}
	defer x.s.endAppend()
	id, err := x.s.engine.OpenSession(ctx, nonce)
	if err != nil {
		return err
	}
	x.out = fmt.Appendf(x.out[:0], `{"client": %d, "window": %d}`+"\n", id, protocol.SessionWindow)
	return x.reply()
}

// parseNonce returns the nonce in the body, or a random one if there is none.
func (x *exchange) parseNonce() (nonce protocol.Nonce, err error) {
	_, _ = rand.Read(nonce[:]) // never fails: crypto/rand
	var s jsonscan.Scanner
	err = x.parseBody(&s, []string{`"nonce"`}, func(string) {
		if text := s.Text(); len(text) != 2*len(nonce) {
			s.Stop(bad(`"nonce" must have %d hexadecimal digits`, 2*len(nonce)))
		} else if _, err := hex.Decode(nonce[:], []byte(text)); err != nil {
			s.Stop(bad(`"nonce" must have %d hexadecimal digits: %v`, 2*len(nonce), err))
		}
	})
	return nonce, err
}
