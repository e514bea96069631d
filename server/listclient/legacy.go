package listclient

import (
	"bufio"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"

	"paxos/server/value"
)

// AppendOld appends an integer through the old endpoint and returns the retained list up to and
// including it. server is one of Config.Servers; if it is empty, any of them is used. Each
// call is a new append, outside of any session: it is retried only if it certainly was not
// executed, and its outcome may be Unknown. Use Append unless you need compatibility.
func (c *Client) AppendOld(ctx context.Context, server string, v value.Value) (list []value.Value, err error) {
	if err := c.AppendOldEach(ctx, server, v, func(v value.Value) { list = append(list, v) }); err != nil {
		return nil, err
	}
	return list, nil
}

// AppendOldEach is AppendOld for a list that need not fit into memory: it calls each for
// every entry, in order, as they arrive. The server may take as long to respond as ctx
// and Config.GiveUp allow, and Config.Timeout for each further part of the response.
func (c *Client) AppendOldEach(ctx context.Context, server string, v value.Value, each func(value.Value)) error {
	if _, ok := v.BigInt(); !ok {
		return &Error{Code: codeBadRequest, Outcome: NotDone, Message: "the legacy endpoint accepts only integers"}
	}
	only, err := c.server(server)
	if err != nil {
		return err
	}
	ctx, cancel := c.within(ctx)
	defer cancel()
	r := &request{method: http.MethodPost, path: "/proposer/client-request", once: true,
		body: fmt.Appendf(nil, `{"client_id": %d, "command_id": 1, "payload": %s}`, os.Getpid(), v)}
	l := c.newSender(ctx, only)
	failed := l.repeat(r, func() *Error {
		answer, err := l.open(r)
		if err != nil {
			return err
		}
		defer answer.close()
		answer.patience = max(c.cfg.Timeout, answer.patience)
		if err := readState(answer, each); err != nil {
			return l.failed(broken(l.server, "the value was appended, but the list was not read", err)).with(Done)
		}
		return nil
	})
	if failed != nil {
		return failed
	}
	return nil
}

// readState parses {"state": [...]} as it arrives.
func readState(body io.Reader, each func(value.Value)) error {
	d := jsontext.NewDecoder(bufio.NewReaderSize(body, readBuffer), jsontext.AllowDuplicateNames(true))
	for _, want := range []jsontext.Token{jsontext.BeginObject, jsontext.String("state"), jsontext.BeginArray} {
		if got, err := d.ReadToken(); err != nil || got.Kind() != want.Kind() || got.String() != want.String() {
			return fmt.Errorf("%v instead of %v: %w", got, want, orMalformed(err))
		}
	}
	for n := 0; d.PeekKind() != jsontext.KindEndArray; n++ {
		var v value.Value
		text, err := d.ReadValue() // Decode of encoding/json would scan it once more
		if err == nil {
			err = v.UnmarshalJSON(text)
		}
		if err != nil {
			return fmt.Errorf("entry %d: %w", n, err)
		}
		each(v)
	}
	for range 2 { // the ends of the array and the object
		if _, err := d.ReadToken(); err != nil {
			return orMalformed(err)
		}
	}
	return nil
}

var errMalformed = errors.New("not the JSON that the API defines")

func orMalformed(err error) error {
	if err == nil || err == io.EOF {
		return errMalformed
	}
	return err
}
