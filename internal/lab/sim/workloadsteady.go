package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"paxos/protocol"
)

// The load of a steady run is an open loop: the clients take turns to call, whether or not they have their answers.
const (
	callEvery = 10 * time.Millisecond
	callBytes = 1000
	// shortValues is the number of values in a call if the list is trimmed, which needs many chunks.
	shortValues = 8
)

// steadyLoad is one client's part of the load.
type steadyLoad struct {
	values       int             // per call
	open         []time.Duration // when the unanswered values were due, in order
	failingSince time.Duration   // no call has succeeded since one failed at this time; 0: none failed
}

// newClient returns a client that carries a part of the load.
func (s *steadyRun) newClient(base clientBase) client {
	load := &steadyLoad{values: 1}
	if s.w.plan.trims {
		load.values = shortValues
	}
	s.load = append(s.load, load)
	if !s.w.plan.servers {
		return &rolesClient{clientBase: base, load: load}
	}
	return &steadyClient{clientBase: base, load: load, server: s.w.hosts[base.number-1]}
}

// start adds values to open and runs call at each of the client's turns, until the clients drain.
func (l *steadyLoad) start(c *clientBase, call func()) {
	w := c.l.w
	var turn func()
	turn = func() {
		if c.l.draining {
			return
		}
		for range l.values {
			l.open = append(l.open, w.now)
		}
		call()
		w.after(time.Duration(w.plan.clients)*callEvery, turn)
	}
	w.after(loadAt+time.Duration(c.number)*callEvery-w.now, turn)
}

// waited returns how long the client has waited for an acknowledgement.
func (l *steadyLoad) waited(now time.Duration) time.Duration {
	since := cmp.Or(l.failingSince, now)
	if len(l.open) > 0 {
		since = min(since, l.open[0])
	}
	return now - since
}

// submitLoad drops the acknowledged values from the load, and submits as many others as the window allows.
func (c *rolesClient) submitLoad(acknowledged int) {
	c.load.open = c.load.open[acknowledged:]
	for c.core.Outstanding() < len(c.load.open) {
		if !c.submit(callBytes / c.load.values) {
			return
		}
	}
}

// steadyClient appends at one list server. It has no timeout, and does not retry.
type steadyClient struct {
	clientBase
	load      *steadyLoad
	server    *host
	submitter *submitter
}

func (c *steadyClient) begin() {
	c.submitter = c.l.w.checker.newSubmitter(fmt.Sprintf("client %d", c.number), protocol.Nonce{})
	c.load.start(&c.clientBase, c.append)
}

func (c *steadyClient) append() {
	w := c.l.w
	h := c.server
	due := w.now
	if !h.up() { // its earlier calls have ended with it
		c.load.open = nil
		c.load.failingSince = cmp.Or(c.load.failingSince, due)
		return
	}
	var numbers []uint32
	var payloads [][]byte
	for range c.load.values {
		number := w.checker.begins(c.submitter, callBytes/c.load.values)
		numbers = append(numbers, number)
		payloads = append(payloads, c.submitter.payload(number))
	}
	answered := func(r *request) {
		c.load.open = slices.DeleteFunc(c.load.open, func(at time.Duration) bool { return at == due })
		if r.call.Err() != nil {
			c.load.failingSince = cmp.Or(c.load.failingSince, w.now)
			return
		}
		c.load.failingSince = 0
		for i, p := range r.call.Placed() {
			w.checker.acknowledged(c.submitter, numbers[i], p.Index)
		}
	}
	h.waiting = append(h.waiting, &request{call: h.process.Append(payloads), life: h.life, then: answered})
	h.wakeSoon()
}

func (c *steadyClient) drain() {}

func (c *steadyClient) done() bool { return len(c.load.open) == 0 }

func (c *steadyClient) state() string {
	return fmt.Sprintf("client %d has %d unanswered commands", c.number, len(c.load.open))
}
