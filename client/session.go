package client

import (
	"fmt"
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// reopenAfter is the pause after which a client repeats its Open. That costs at most one decision
// in this time, and only protocol.MaxSessions other clients within it can evict the session unnoticed.
const reopenAfter = time.Second

func (c *Client) sendOpen(now protocol.Time, out *protocol.Output) {
	c.tries++
	c.dueAt = now.Add(c.jitter(rtt.Insist(c.cfg.retransmitMin, c.cfg.retransmitMax, c.tries)))
	out.Send(protocol.GroupProposers, &protocol.Open{Nonce: c.cfg.Nonce})
}

// mayReopen reports whether the client may change its session. A command in flight may have been applied, and would
// be applied again in another session. A list server, which is Reliable, sees the list and replaces its session itself.
func (c *Client) mayReopen() bool { return !c.cfg.Reliable && c.runs.inFlight() == 0 }

// reopen holds all commands back until an Open is answered.
func (c *Client) reopen() {
	c.open = false
	c.tries = 0
}

// onOpened handles the answer to an Open of any client, which may be late or a duplicate.
func (c *Client) onOpened(now protocol.Time, m *protocol.Opened, out *protocol.Output) {
	// The list assigns ids in ascending order: a lower one was evicted, and a higher one has no commands yet.
	if c.open || m.Nonce != c.cfg.Nonce || m.Session < max(c.session, 1) {
		return
	}
	if m.Session > c.session {
		c.session = m.Session
		c.earlier = c.acked
	}
	c.open = true
	c.ackedAt = now
	c.tries = 0
	c.dueAt = 0
	if !c.cfg.Reliable { // measures the link while it is empty
		c.sendProbe(now, out)
	}
	c.Flush(now, out)
}

// onExpired handles the answer to a Submit of any client whose session was evicted.
func (c *Client) onExpired(id protocol.SessionID) {
	switch {
	case !c.Ready() || id != c.session:
	case c.mayReopen(): // it answers a late copy of commands that were acknowledged
		c.reopen()
	default: // an earlier copy may have been applied before the eviction
		c.err = fmt.Errorf("commands from number %d on: %w", c.acked+1, ErrExpired)
		c.dueAt = 0
	}
}
