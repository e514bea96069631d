package listclient

import (
	"time"

	"paxos/protocol"
)

// MaxValueBytes is the maximum of Config.MaxValue, and the size of the largest value that a list can have.
const MaxValueBytes = protocol.MaxLarge

// timeoutBytes is how much of a request or a response must be transferred within one Config.Timeout.
const timeoutBytes = 1 << 20

// timeoutFor returns the time limit of a request with a body of the given size.
func (c *Client) timeoutFor(bytes int) time.Duration {
	return c.cfg.Timeout * time.Duration(1+bytes/timeoutBytes)
}

// large reports whether the servers store the value in fragments. It is sent in a batch of its own.
func (c command) large() bool { return len(c.value.String()) > protocol.MaxPayload }
