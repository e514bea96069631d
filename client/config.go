package client

import (
	"cmp"
	"fmt"
	"time"

	"paxos/protocol"
)

// Config is the configuration of a client. Nonce must be random and
// new for every client: it identifies the session before the session
// has an id. With a nonce that was used before, such as zero, a restarted client continues
// the old session, and the list skips its commands as repetitions.
//
// The zero value of any other field selects its default.
type Config struct {
	Nonce         protocol.Nonce
	Seed          uint64        // for the jitter of retransmissions
	SubmitBytes   int           // maximum size of the commands in one Submit; 8 KiB
	Window        int           // unacknowledged commands; default protocol.SessionWindow, which is also the limit unless Reliable is set
	WindowBytes   int           // maximum size of these; 2 MiB. Without Reliable, less is used if the link is slow
	retransmitMin time.Duration // minimum delay before a retransmission; 8 ms
	retransmitMax time.Duration // maximum delay; 160 ms

	// Reliable means that the network queues what it cannot carry at once, as TCP does. Commands are then
	// sent again after NewLeader, and otherwise only after 2 s without an acknowledgement.
	Reliable bool
}

func (c Config) withDefaults() Config {
	c.SubmitBytes = cmp.Or(c.SubmitBytes, 8<<10)
	c.Window = cmp.Or(c.Window, protocol.SessionWindow)
	c.WindowBytes = cmp.Or(c.WindowBytes, 2<<20)
	c.retransmitMin = cmp.Or(c.retransmitMin, 8*time.Millisecond)
	c.retransmitMax = cmp.Or(c.retransmitMax, max(160*time.Millisecond, c.retransmitMin))
	c.WindowBytes = max(c.WindowBytes, 2*c.SubmitBytes)
	switch {
	case c.Window < 1 || c.Window > protocol.SessionWindow && !c.Reliable:
		panic(fmt.Sprintf("client: window of %d commands: want 1 to %d", c.Window, protocol.SessionWindow))
	case c.SubmitBytes < 2 || c.SubmitBytes > protocol.MaxValue-protocol.ItemOverhead:
		panic(fmt.Sprintf("client: submits of %d bytes: want 2 to %d", c.SubmitBytes, protocol.MaxValue-protocol.ItemOverhead))
	case c.retransmitMax < c.retransmitMin || c.retransmitMin < 0:
		panic(fmt.Sprintf("client: retransmission after %v to %v", c.retransmitMin, c.retransmitMax))
	}
	return c
}
