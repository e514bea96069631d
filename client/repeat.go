package client

import (
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// burst is the number of datagrams retransmitted at once; more follow after a short pause.
const burst = 4

// timeout returns how long to wait for an answer.
func (c *Client) timeout() time.Duration {
	estimate := c.rtt.Timeout(c.cfg.RetransmitMin, c.cfg.RetransmitMax)
	if c.cfg.Reliable { // the grace has this job
		return estimate
	}
	bytes := c.block.used()
	if bytes > leastWindow/2 { // more may wait for the window, which grows only after an answer that came in time
		bytes = c.cfg.WindowBytes
	}
	return min(max(estimate, c.doubt.timeout(bytes)), c.cfg.RetransmitMax)
}

// arm sets the time at which the oldest run in flight counts as lost. An answer covers all commands
// up to a number, so this run blocks the others. The rest of a retransmission does not wait for it.
func (c *Client) arm(now protocol.Time) {
	c.dueAt = 0
	if c.runs.inFlight() == 0 {
		c.nextBurstAt = 0
		return
	}
	since, wait := c.runs.at(0).sentAt, rtt.BackOff(c.timeout(), c.cfg.RetransmitMax, c.tries)
	if c.mayBeQueued() {
		since, wait = max(since, c.ackedAt), wait+c.grace.For(c.block.used())
	}
	c.dueAt = max(since.Add(wait), now, 1)
	if c.nextBurstAt != 0 {
		c.dueAt = min(c.dueAt, c.nextBurstAt)
	}
}

// mayBeQueued reports whether the oldest run in flight may wait for a slow connection.
func (c *Client) mayBeQueued() bool {
	return c.cfg.Reliable && c.ackedAt != 0 && c.runs.at(0).sentAt >= c.lostBefore
}

// repeat retransmits the runs that were not answered in time, oldest first.
// Consecutive small runs are sent in one Submit. After several timeouts
// there is probably no leader, and one datagram is enough to find the next.
func (c *Client) repeat(now protocol.Time, out *protocol.Output) {
	continues := c.nextBurstAt != 0
	c.nextBurstAt = 0
	if !continues || !c.cfg.Reliable { // copies are lost only on other networks
		c.late = now - protocol.Time(c.timeout())
	}
	late := c.late
	i, sent := c.runs.late(0, late), 0
	if i == c.runs.inFlight() { // the rest has been answered
		c.arm(now)
		return
	}
	limit := burst
	if c.tries++; c.tries > 2 {
		limit, c.lostBefore = 1, now
	} else if !continues && c.mayBeQueued() {
		c.grace.Extend()
	}
	// A batch is answered only when all its parts have arrived, so they are sent together.
	for ; i < c.runs.inFlight() && (sent < limit || c.runs.at(i).continuesBatch()); sent++ {
		i = c.runs.late(i+c.merge(now, i, late, out), late)
	}
	c.repeated += uint64(sent)
	if limit == burst && sent >= burst && i < c.runs.inFlight() {
		c.tries-- // still the same timeout
		c.nextBurstAt = now.Add(c.cfg.RetransmitMin / 8)
		c.dueAt = c.nextBurstAt
		return
	}
	c.arm(now)
	if c.dueAt <= now {
		c.dueAt = now.Add(c.cfg.RetransmitMin / 8)
	}
	c.dueAt = now.Add(c.jitter(c.dueAt.Sub(now)))
}

// merge retransmits run i together with the late runs after it, as far as they fit one
// Submit, and returns how many runs that were. Their blocks are already contiguous.
func (c *Client) merge(now protocol.Time, i int, late protocol.Time, out *protocol.Output) int {
	head := c.runs.at(i)
	c.send(now, head, out)
	n := 1
	for ; i+n < c.runs.inFlight(); n++ {
		r := c.runs.at(i + n)
		if head.atomic() || r.atomic() || r.sentAt > late || r.start != c.runs.at(i+n-1).end || r.end-head.start > c.cfg.SubmitBytes ||
			head.msg.Run.Count+r.count > protocol.SessionWindow {
			break
		}
		r.sentAt = now
		r.tries++
		head.msg.Run.Count += r.count
		head.msg.Run.Block = c.block.bytes[head.start:r.end]
	}
	return n
}
