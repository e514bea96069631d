package client

import "paxos/protocol"

// burst is the number of datagrams retransmitted at once; more follow after a short pause.
const burst = 4

// arm sets the time at which the oldest run in flight counts as lost. An answer covers all commands
// up to a number, so this run blocks the others. The rest of a retransmission does not wait for it.
func (c *Client) arm(now protocol.Time) {
	c.dueAt = 0
	if c.runs.inFlight() == 0 {
		c.nextBurstAt = 0
		return
	}
	since := c.runs.at(0).sentAt
	if c.cfg.Reliable || c.timer.Congested() { // it may be queued behind those that were acknowledged
		since = max(since, c.ackedAt)
	}
	c.dueAt = max(since.Add(c.timer.Wait(c.tries)), now, 1)
	if c.lost {
		c.dueAt = max(now, 1)
	}
	if c.nextBurstAt != 0 {
		c.dueAt = min(c.dueAt, c.nextBurstAt)
	}
}

// repeat retransmits the runs that were not answered in time, oldest first.
// Consecutive small runs are sent in one Submit. After several timeouts
// there is probably no leader, and one datagram is enough to find the next.
func (c *Client) repeat(now protocol.Time, out *protocol.Output) {
	if c.cfg.Reliable {
		c.repeatAll(now, out)
		return
	}
	if now.Sub(c.probe.At) >= c.cfg.retransmitMin {
		c.sendProbe(now, out)
	}
	end := c.repeatable()
	c.nextBurstAt = 0
	late := now.Add(-c.timer.Wait(0))
	i, sent := c.runs.late(0, late), 0
	if i >= end { // the rest has been answered
		c.arm(now)
		return
	}
	c.timer.Expired()
	limit := burst
	if c.tries++; c.tries > 2 {
		limit = 1
	}
	// A batch is answered only when all its parts have arrived, so they are sent together.
	for ; i < end && (sent < limit || c.runs.at(i).continuesBatch()); sent++ {
		i = c.runs.late(i+c.merge(now, i, late, out), late)
	}
	c.repeated += uint64(sent)
	// In a large window, the first copies are late before the last ones are sent. Without answers, that must end.
	silence := now.Sub(max(c.ackedAt, c.runs.at(0).firstAt))
	if limit == burst && sent >= burst && i < end && silence < c.timer.Wait(0)+c.cfg.retransmitMax {
		c.tries-- // still the same timeout
		c.nextBurstAt = now.Add(c.cfg.retransmitMin / 8)
		c.dueAt = c.nextBurstAt
		return
	}
	c.arm(now)
	if c.dueAt <= now {
		c.dueAt = now.Add(c.cfg.retransmitMin / 8)
	}
	c.dueAt = now.Add(c.jitter(c.dueAt.Sub(now)))
}

// repeatAll retransmits all runs in flight, on a connection.
func (c *Client) repeatAll(now protocol.Time, out *protocol.Output) {
	for i := 0; i < c.runs.inFlight(); i += c.merge(now, i, now, out) {
		c.repeated++
	}
	if !c.lost {
		c.tries++
	}
	c.lost = false
	c.arm(now)
}

// merge retransmits run i together with the late runs after it, as far as they fit one
// Submit, and returns how many runs that were. Their blocks are already contiguous.
func (c *Client) merge(now protocol.Time, i int, late protocol.Time, out *protocol.Output) int {
	head := c.runs.at(i)
	c.send(now, head, out)
	n := 1
	for ; i+n < c.runs.inFlight(); n++ {
		r := c.runs.at(i + n)
		if head.atomic() || r.atomic() || r.sentAt > late || r.start != c.runs.at(i+n-1).end || r.end-head.start > c.runBytes() ||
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
