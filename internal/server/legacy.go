package server

import (
	"crypto/rand"
	"encoding/hex"
	"net/http"

	"paxos/internal/server/jsonscan"
	"paxos/protocol"
)

// NewServerID returns a random id for GET /server_id. It is unique to
// a process, so that a server can find itself in the cluster file.
func NewServerID() string {
	var id [16]byte
	_, _ = rand.Read(id[:]) // never fails: crypto/rand
	return hex.EncodeToString(id[:])
}

// serverID handles GET /server_id.
func (x *exchange) serverID() error { return x.sendAs(typeJSON, x.s.id) }

// Starting returns the handler for a server that does not know yet which member it is. It
// serves GET /server_id with the id and answers other requests with the error "unavailable".
func Starting(id string) http.Handler {
	text := []byte(`"` + id + `"`)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		x := &exchange{w: w, r: r, s: &Server{limits: Limits{}.withDefaults()}}
		if r.URL.Path != "/server_id" || r.Method != http.MethodGet {
			x.fail(unavailable("the server is starting"))
			return
		}
		_ = x.sendAs(typeJSON, text)
	})
}

// clientFields are the fields of POST /proposer/client-request. All are required.
var clientFields = []string{`"client_id"`, `"command_id"`, `"payload"`}

// clientRequest handles POST /proposer/client-request. Each request is a new
// append, regardless of its ids, and the response is the retained list up to the new entry.
func (x *exchange) clientRequest() error {
	if err := x.parseClientRequest(); err != nil {
		return err
	}
	placed, err := x.appendValues(appendRequest{})
	end := uint64(0) // if the new entry was trimmed with its index, so was everything before it
	if err == nil {
		end = placed[0].Index + 1
	} else if !isTrimmed(err) {
		return err
	}
	for {
		err := x.stream(x.observeFirst(), end, arrayStyle(`{"state": [`, ", ", "]}\n"))
		switch {
		case err == nil:
			return nil
		case !isTrimmed(err) || x.code != 0:
			return appendedButUnread(err)
		}
		// A chunk was dropped before anything was sent. The next attempt begins nearer to the end.
	}
}

func (x *exchange) parseClientRequest() error {
	var s jsonscan.Scanner
	seen := 0
	err := x.parseBody(&s, clientFields, func(name string) {
		seen++
		if text := s.Integer(); name == `"payload"` {
			x.payloads = append(x.payloads[:0], text)
		}
	})
	switch {
	case err != nil:
		return err
	case seen != len(clientFields):
		return bad(`expected "client_id", "command_id" and "payload"`)
	case len(x.payloads[0]) > protocol.MaxPayload:
		return tooLarge("payload too long: the limit is %d digits", protocol.MaxPayload)
	}
	return nil
}
