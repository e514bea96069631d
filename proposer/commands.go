package proposer

import "paxos/protocol"

// Admitted runs wait in one queue, without being copied, until the window has space. Then as many
// as fit are copied into one value. When nothing is in flight, a value is sent at once, so a
// single command never waits. When the acceptors are busy, the queue grows, and so do the values.
// A long round trip does not hold a value back for long (rtt.Pace).
// What is left after a full value is sent with it, if the window has space.

// onOpen handles a request to open a session. A new leader keeps
// it until everything that its phase 1 recovered is applied.
func (p *Proposer) onOpen(n protocol.Nonce) {
	switch {
	case p.admitting():
		p.admit.Open(n, p.lead.full())
	case p.state >= catchingUp:
		p.admit.KeepOpen(n)
	}
}

// onSubmit handles commands in the same way.
func (p *Proposer) onSubmit(run protocol.Run) {
	switch {
	case p.admitting():
		p.admit.Submit(run, p.applied, p.lead.full())
	case p.state >= catchingUp:
		p.admit.KeepSubmit(run)
	}
}

// proposeQueued packs admitted commands into values, which grow with the load. A value is
// proposed at once if nothing is in flight, or if it is full. Otherwise it waits while
// pipeline values are in flight, or while it is small compared to the last one: the values
// in flight will be decided soon, and one large value costs less than many small ones. It
// does not wait for a long round trip, though: see rtt.Pace. The remainder after a full value goes with it if the window has space, and so needs
// no round trip and no sync of its own.
func (p *Proposer) proposeQueued(now protocol.Time, out *protocol.Output) {
	l := &p.lead
	l.heldUntil = 0
	full := l.timer.MessageBytes(l.congestion, p.cfg.ValueBytes)
	for first := true; p.admitting() && l.next > l.recoverEnd && p.hasCommands(); first = false {
		size := min(p.admit.QueuedBytes(), full)
		pipelineFull := l.inFlight >= p.cfg.pipeline
		small := 2*size < l.lastSize
		waits := first && l.inFlight > 0 && size < full && (pipelineFull || small)
		if until := l.lastAt.Add(l.pace()); waits && now < until {
			l.heldUntil = until
			return
		}
		if overhead := l.valueCost - p.cfg.ValueBytes; !p.canPropose(size + overhead) {
			return
		}
		value, commands := p.admit.Pack(full)
		p.stats.Values++
		p.stats.Commands += uint64(commands)
		p.stats.Bytes += uint64(len(value))
		p.propose(now, value, out)
	}
}
