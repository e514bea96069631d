package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"paxos/protocol"
)

// With features.bursts, one client writes series of values at the leader, so quickly that only the leader gets
// the votes (proposer/burst.go). A series takes many events and little time, so each aims at a scheduled fault.

const (
	burstsOneIn = 10 // share of the runs with list servers
	rarerFaults = 4  // a burst needs a cluster that has recovered from the last faults
	// A series takes about as long as 25 to 80 writes. The first 16 only begin the burst.
	shortestSeries, longestSeries = 8 * time.Millisecond, 16 * time.Millisecond
	// burstPatience is the longest wait for a fault to aim at, or for an answer.
	burstPatience = 2 * time.Second
	// burstEdge is the time around the end of a series in which the fault falls. It covers the wait for the last mark.
	burstEdge = 2 * time.Millisecond
)

// drawBursts makes a cluster fast enough for bursts, if the seed selects them. Its other features and kinds of fault stay.
func (p *plan) drawBursts(r *rand.Rand, o *Options) {
	if r.IntN(burstsOneIn) > 0 || o.Shape != "" || o.Machine != nil || !p.servers || p.steady() {
		return
	}
	const fastest, slowest = 20 * time.Microsecond, 60 * time.Microsecond
	p.bursts = true
	p.wan = false
	p.latency = between(r, fastest, slowest)
	p.jitter = upTo(r, p.latency)
	p.fsync = between(r, fastest, slowest)
	p.images.pace = fastest
	p.think = max(p.think, time.Duration(p.clients)*longestSeries) // the other clients end only some bursts
	for kind := range p.gap {
		p.gap[kind] *= rarerFaults
	}
}

// burstClient appends one value after the other at the leader.
type burstClient struct {
	clientBase
	submitter *submitter
	until     time.Duration // end of the series
	waits     bool          // for an answer
}

func (c *burstClient) begin() {
	c.submitter = c.l.w.checker.newSubmitter("the client with bursts", protocol.Nonce{})
	c.aim()
}

// aim schedules the next series.
func (c *burstClient) aim() {
	w := c.l.w
	length := between(c.rng, shortestSeries, longestSeries)
	earliest := w.now + length
	at := earliest + burstPatience
	if i := slices.IndexFunc(w.nemesis.schedule, func(f Fault) bool { return f.At > earliest }); i >= 0 {
		at = min(at, w.nemesis.schedule[i].At)
	}
	c.until = at - burstEdge/2 + upTo(c.rng, burstEdge)
	if c.rng.IntN(2) == 0 { // the fault falls into the middle instead
		c.until += length
	}
	w.after(at-length-w.now, c.write)
}

func (c *burstClient) write() {
	w := c.l.w
	if w.healed {
		return
	}
	servers := w.roles(protocol.RoleServer)
	leader := slices.IndexFunc(servers, func(h *host) bool { return h.up() && h.leads })
	if leader < 0 || w.now >= c.until {
		c.aim()
		return
	}
	h := servers[leader]
	number := w.checker.begins(c.submitter, c.size())
	c.waits = true
	c.l.ask(h, h.process.Append([][]byte{c.submitter.payload(number)}), burstPatience, func(r *request) {
		c.waits = false
		if r.call.Err() != nil { // the checker allows either outcome
			c.aim()
			return
		}
		w.checker.acknowledged(c.submitter, number, r.call.Placed()[0].Index)
		w.after(0, c.write)
	})
}

func (c *burstClient) drain() {}

func (c *burstClient) done() bool { return !c.waits }

func (c *burstClient) state() string { return c.submitter.name + " appends" }

// noteBurst counts a follower's vote that only the leader gets.
func (h *host) noteBurst(s protocol.Send) {
	if _, vote := s.Msg.(*protocol.Accepted); vote && s.Only != (protocol.Peer{}) && s.Only != h.peer {
		h.w.count("votes in bursts", 1)
		h.w.burstUntil = h.w.now + burstEdge/2
	}
}
