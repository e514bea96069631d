package server

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"math"
	"strconv"

	"paxos/node"
	"paxos/protocol"
)

// maxBatch is the maximum number of values in one append request.
const maxBatch = 1024

// appendRequest is the body of POST /v1/list, without its values.
type appendRequest struct {
	batch   bool // the response has indexes, not one index
	session protocol.SessionID
	first   protocol.Seq
}

// appendFields are the fields of an append request. The
// bits below are those that cursor.object returns for them.
var appendFields = []string{`"value"`, `"values"`, `"client"`, `"seq"`}

const (
	bitValue = 1 << iota
	bitValues
	bitClient
	bitSeq
)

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
	c := cursor{in: x.body}
	x.payloads = x.payloads[:0]
	seen, err := c.object(appendFields, func(i int) (err error) {
		var n uint64
		switch 1 << i {
		case bitValue:
			return x.takeValue(&c)
		case bitValues:
			req.batch = true
			return c.array(func() error { return x.takeValue(&c) })
		case bitClient:
			n, err = c.number(1, math.MaxUint64)
			req.session = protocol.SessionID(n)
		case bitSeq:
			n, err = c.number(1, math.MaxUint64-maxBatch)
			req.first = protocol.Seq(n)
		}
		return err
	})
	if err != nil {
		return req, err
	}
	switch {
	case seen&(bitValue|bitValues) != bitValue && seen&(bitValue|bitValues) != bitValues:
		return req, bad(`expected either "value" or "values"`)
	case len(x.payloads) == 0:
		return req, bad(`"values" must not be empty`)
	case (seen&bitClient == 0) != (seen&bitSeq == 0):
		return req, bad(`"client" and "seq" must be given together`)
	}
	return req, nil
}

// takeValue parses a value and adds it to x.payloads.
func (x *exchange) takeValue(c *cursor) error {
	text, err := c.value()
	switch {
	case err != nil:
		return err
	case len(text) > x.s.limits.ValueBytes:
		return tooLarge("values are limited to %d bytes of JSON, this one has %d; the server's --max-value sets the limit", x.s.limits.ValueBytes, len(text))
	case len(x.payloads) == maxBatch:
		return bad("too many values in a request: the limit is %d", maxBatch)
	}
	x.payloads = append(x.payloads, text)
	return nil
}

// appendValues appends x.payloads to the list, within a session if the request has one.
func (x *exchange) appendValues(req appendRequest) ([]node.Placed, error) {
	ctx, cancel, err := x.waitingOnly()
	if err != nil {
		return nil, err
	}
	defer cancel()
	if !x.s.appends.acquire(1) {
		return nil, busy("too many pending append requests: the limit is %d", x.s.limits.Appends)
	}
	defer x.s.appends.release(1)
	if err := x.storeLarge(ctx, req); err != nil {
		return nil, err
	}
	var placed []node.Placed
	if req.session != 0 {
		placed, err = x.s.engine.AppendIn(ctx, req.session, req.first, x.payloads)
	} else {
		placed, err = x.s.engine.Append(ctx, x.payloads)
	}
	if err != nil {
		x.body, x.payloads = nil, nil // the engine may still read them, so they are not reused
		return nil, err
	}
	x.s.metrics.appends.Add(float64(len(placed)))
	if err := x.s.entries.toValueIndexes(placed); err != nil {
		return nil, appendedButUnread(err)
	}
	return placed, nil
}

// appendedButUnread returns the failure for an error in reading the list after an append.
func appendedButUnread(err error) *failure {
	f := failureOf(fmt.Errorf("the value was appended, but the list cannot be read: %w", err))
	f.Outcome = done
	return f
}

var sessionFields = []string{`"nonce"`}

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
	defer x.s.appends.release(1)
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
	c := cursor{in: x.body}
	_, err = c.object(sessionFields, func(int) error {
		text, err := c.text()
		if err != nil {
			return err
		}
		if len(text) != 2+2*len(nonce) {
			return bad(`"nonce" must have %d hexadecimal digits`, 2*len(nonce))
		}
		if _, err := hex.Decode(nonce[:], text[1:len(text)-1]); err != nil {
			return bad(`"nonce" must have %d hexadecimal digits: %v`, 2*len(nonce), err)
		}
		return nil
	})
	return nonce, err
}
