package sim

import (
	"math/rand/v2"
	"time"

	"paxos/protocol"
)

// A crowd is a series of short-lived clients that open sessions, in waves, while a client of the roles pauses.
const (
	crowdOneIn = 8 // of the runs, because a crowd takes thousands of events
	waveSize   = 32
	waveEvery  = 40 * time.Millisecond
)

// planCrowd lets the client meet a crowd in some runs. The smallest crowds just fail to evict its session.
func (c *rolesClient) planCrowd() {
	const evicting = protocol.MaxSessions / waveSize
	if r := c.l.w.random("crowd"); c.number == 1 && !c.l.w.plan.calm && r.IntN(crowdOneIn) == 0 {
		c.waves = evicting - 1 + r.IntN(evicting/2)
	}
}

// awaitCrowd sends the remaining waves, and then lets the client continue.
func (c *rolesClient) awaitCrowd() {
	w := c.l.w
	life := c.life
	c.waves--
	c.quiet = c.waves > 0
	for range waveSize {
		nonce := drawNonce(c.rng)
		w.checker.newSubmitter("a client of the crowd", nonce)
		c.out.Send(protocol.GroupProposers, &protocol.Open{Nonce: nonce})
	}
	c.settle()
	w.after(waveEvery, func() {
		switch {
		case c.life != life:
		case c.quiet:
			c.awaitCrowd()
		default:
			c.think()
		}
	})
}

func drawNonce(r *rand.Rand) (nonce protocol.Nonce) {
	for i := range nonce {
		nonce[i] = byte(r.Uint32())
	}
	return nonce
}
