package listclient

import (
	"net/http"
	"time"

	"paxos/protocol"
)

// MaxValueBytes is the maximum of Config.MaxValue, and the size of the largest value that a list can have.
const MaxValueBytes = protocol.MaxLarge

// timeoutBytes is how much of a request or a response must be transferred within one Config.Timeout.
const timeoutBytes = 1 << 20

// appendRequest returns the request for an append, with a time limit that suits the size of its body.
func (c *Client) appendRequest(body []byte) *request {
	wait := c.cfg.Timeout * time.Duration(1+len(body)/timeoutBytes)
	return &request{method: http.MethodPost, path: "/v1/list?timeout=" + serverTimeout(wait), body: body, wait: wait}
}

// large reports whether the servers store the value in fragments. It is sent in a batch of its own.
func (c command) large() bool { return len(c.value.String()) > protocol.MaxPayload }
