package node

import (
	"github.com/hashicorp/go-hclog"

	"paxos/internal/node/messages"
	"paxos/protocol"
)

// contact logs when an acceptor, proposer or learner is cut off, and when that ends. It goes by the
// heartbeats, which a leader sends even while idle, but only as long as a majority answers. Other
// datagrams prove nothing: those of the same host arrive without the network.
type contact struct {
	log   hclog.Logger
	ledAt protocol.Time // when this process last heard a leader, or was one; 0: never
	lost  bool          // a warning was logged since
}

// led records that there is a leader.
func (c *contact) led(now protocol.Time) {
	if c.lost {
		c.log.Info("in contact with a leader")
	}
	c.lost = false
	c.ledAt = now
}

// check warns once of each long time without a leader.
func (c *contact) check(now protocol.Time, in *messages.Inbox) {
	if c.lost || now.Sub(c.ledAt) < statusEvery {
		return
	}
	c.lost = true
	if c.ledAt == 0 && in.Warned() { // of the same silence, and more precisely
		return
	}
	c.log.Warn("no contact with a leader: this process is cut off, or the cluster lacks a proposer or a majority", in.WithNetwork("remedy", in.SilenceRemedy())...)
}
