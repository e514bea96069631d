package sim

import (
	"fmt"
	"time"

	coreclient "paxos/client"
	"paxos/internal/node/messages"
	"paxos/protocol"
)

// rolesClient is a client of the multicast roles. It runs the production core (package client), and
// does what package node does around it. Occasionally it crashes, and restarts with the same id and
// a new nonce. The outcome of its open commands then stays unknown.
type rolesClient struct {
	clientBase
	core      *coreclient.Client
	end       *endpoint
	submitter *submitter
	out       protocol.Output
	load      *steadyLoad // nil: it submits at random times

	acked protocol.Seq
	alarm time.Duration // time of the next scheduled deadline check; 0: none
	last  bool          // its final command was submitted
	waves int           // of its crowd that are still to come
	quiet bool          // it waits for them, even with its final command

	heardFull bool // a leader has reported that no majority has space
}

// begin starts a life. Lives have odd numbers, the times between them even ones.
func (c *rolesClient) begin() {
	w := c.l.w
	c.life++
	nonce := drawNonce(c.rng)
	sizes, err := messages.SizesFor(w.plan.datagram, w.plan.acceptors)
	if err != nil {
		panic(fmt.Sprintf("sim: the plan has datagrams of %d bytes: %v", w.plan.datagram, err))
	}
	config := coreclient.Config{Nonce: nonce, Seed: c.rng.Uint64(), SubmitBytes: sizes.Submit, Window: 1 + c.rng.IntN(64), WindowBytes: 64 << 10}
	if c.load != nil { // the default windows, as in production
		config.Window = 0
		config.WindowBytes = 0
	}
	c.core = coreclient.New(config)
	c.submitter = w.checker.newSubmitter(fmt.Sprintf("client %d in its life %d", c.number, c.life/2+1), nonce)
	c.acked, c.alarm = 0, 0
	c.end = w.network.join(protocol.Peer{Role: protocol.RoleClient, ID: protocol.NodeID(c.number)}, nil)
	c.end.onMessage = c.hear
	if c.load != nil {
		c.load.start(&c.clientBase, c.settle)
	} else {
		c.think()
	}
	c.settle()
}

// think submits commands after a pause, repeatedly, until the life ends.
func (c *rolesClient) think() {
	life := c.life
	c.l.w.after(c.pause(), func() {
		if c.life != life || c.l.draining {
			return
		}
		if c.rng.IntN(400) == 0 {
			c.die()
			return
		}
		if c.waves > 0 && c.acked > 0 {
			c.awaitCrowd()
			return
		}
		for range c.batch() {
			c.submit(c.size())
		}
		c.settle()
		c.think()
	})
}

// submit submits one command. It returns false if the window is full.
func (c *rolesClient) submit(size int) bool {
	size = min(size, c.core.Limit())
	number := c.submitter.draft(size)
	if c.core.Offer(c.submitter.payload(number)) {
		c.l.w.checker.submitted(c.submitter, number)
		return true
	}
	c.submitter.ops = c.submitter.ops[:number-1] // it was never sent
	return false
}

// die ends a life immediately. The next one starts after a pause.
func (c *rolesClient) die() {
	c.l.w.note("client %d crashes with %d unanswered commands", c.number, c.core.Outstanding())
	c.end.closed = true
	c.life++ // cancels the scheduled events of this life
	c.core = nil
	c.quiet = false
	c.l.w.after(c.pause(), c.begin)
}

// hear handles a message to the clients' group.
func (c *rolesClient) hear(from protocol.Sender, m protocol.Message) {
	if c.core == nil {
		return
	}
	if h, ok := m.(*protocol.Heartbeat); ok && h.Full {
		c.heardFull = true
	}
	c.core.Step(c.now(), from, m, &c.out)
	c.settle()
}

func (c *rolesClient) now() protocol.Time { return protocol.Time(c.l.w.now) + 1 }

// settle ends an event: it records acknowledgements and sends the core's output.
func (c *rolesClient) settle() {
	if at, due := c.core.Deadline(); due && at <= c.now() {
		c.core.Tick(c.now(), &c.out)
	}
	if c.load != nil && !c.l.draining {
		c.submitLoad(int(c.core.Acked() - c.acked))
	}
	for c.acked < c.core.Acked() {
		c.acked++
		c.l.w.checker.acknowledgedUnplaced(c.submitter, uint32(c.acked))
		c.l.w.digest.add(uint64(c.submitter.number)<<32 | uint64(c.acked))
	}
	if c.l.draining && !c.last && !c.quiet {
		c.last = c.submit(payloadHead)
	}
	c.core.Flush(c.now(), &c.out)
	for _, s := range c.out.Now {
		data := protocol.AppendMessage(nil, c.l.w.plan.cluster, protocol.Sender{Peer: c.end.peer}, s.Msg)
		c.end.network.carry(c.end, s.To, s.Only, data)
	}
	c.out.Now = c.out.Now[:0]
	if c.core.Err() != nil { // the session expired; open commands stay open
		c.last = false
		c.die()
		return
	}
	c.wake()
}

// wake schedules an event at the core's deadline.
func (c *rolesClient) wake() {
	due, ok := c.core.Deadline()
	at := max(time.Duration(due), c.l.w.now+time.Microsecond)
	if !ok || c.alarm > c.l.w.now && c.alarm <= at {
		return
	}
	c.alarm = at
	life := c.life
	c.l.w.after(at-c.l.w.now, func() {
		if c.life == life {
			c.settle()
		}
	})
}

func (c *rolesClient) drain() {
	if c.core != nil {
		c.settle()
	}
}

func (c *rolesClient) done() bool {
	return c.l.draining && c.last && c.core != nil && c.core.Outstanding() == 0
}

func (c *rolesClient) state() string {
	if c.core == nil {
		return fmt.Sprintf("client %d has crashed", c.number)
	}
	return fmt.Sprintf("client %d has %d unanswered commands", c.number, c.core.Outstanding())
}
