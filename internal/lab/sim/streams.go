package sim

import (
	"time"

	"paxos/protocol"
)

// stream is the state of a connection between two list servers, if the link is one. Data arrives in
// order or not at all. A connection breaks when one of the hosts goes down, when data stays
// unacknowledged for too long, and occasionally for no reason, as with a middlebox. Data in flight
// is then lost.
type stream struct {
	epoch     int           // incremented when the connection ends
	upAt      time.Duration // time of the connection's start; never: not connected
	pending   int           // bytes sent but not yet read by the receiver
	stalledAt time.Duration // start of a partition that holds up data; 0: none
	held      []*packet     // the data held up
	copies    sentCopies    // only with features.hiccup
}

const (
	never = 1 << 62
	// patience is how long data may stay unacknowledged, as in package stream.
	patience = 2 * time.Second
	// frameCost is the overhead of a queued frame in bytes, as in package stream.
	frameCost = 64
	// retransmit is the minimum retransmission timeout of TCP.
	retransmit = 200 * time.Millisecond
	// redialDelay is the longest time until a server reconnects.
	redialDelay = 500 * time.Millisecond
)

// sendToServers sends to one server, or to all servers that the sender knows.
func (n *network) sendToServers(from *endpoint, group protocol.Group, only protocol.Peer, data []byte) {
	for _, to := range n.endpoints {
		if to == from || !from.peers[to.peer.ID] || only != (protocol.Peer{}) && only != to.peer {
			continue
		}
		n.sendOn(n.link(from, to), &packet{from: from, to: to, data: data, group: group})
	}
}

// sendOn writes to a connection. The datagram is dropped if there is none or its queue is full.
func (n *network) sendOn(l *link, p *packet) {
	w := n.w
	if w.plan.hiccup { // even a packet that is dropped shows that a timer has expired
		w.checker.checkRepeats(p)
	}
	switch {
	case w.now < l.upAt || !p.to.host.up():
		w.stage.packet(EventLost, p, 0)
		w.tally.unconnected++
		n.excuseRepeats(p.from, p.to)
		return
	case !p.to.peers[p.from.peer.ID]:
		w.tally.refused++ // the receiver does not know the sender (any more)
		n.excuseRepeats(p.from, p.to)
		return
	case l.pending+len(p.data)+frameCost > w.plan.queue:
		w.tally.shed++
		n.excuseRepeats(p.from, p.to)
		return
	}
	l.pending += len(p.data) + frameCost
	p.link, p.epoch = l, l.epoch
	forth, back := n.isCut(p.from, p.to), n.isCut(p.to, p.from)
	if (forth || back) && l.stalledAt == 0 {
		n.stall(l, p.from, p.to)
	}
	if forth {
		w.stage.packet(EventLost, p, 0)
		l.held = append(l.held, p)
		return
	}
	n.flow(l, p)
}

// flow sends a frame that no partition holds up.
func (n *network) flow(l *link, p *packet) {
	n.squeezeFrame(p, func() { n.propagateFrame(l, p) })
}

// propagateFrame schedules a frame's arrival, after that of the previous one. Loss and delay
// also hold up all frames after it.
func (n *network) propagateFrame(l *link, p *packet) {
	w, rates := n.w, &n.w.plan.rates
	fate := l.rng.Uint64()
	at := w.now + l.base + w.jitter(fate)
	if share(fate, 0) < rates.loss/64 {
		n.reset(l, p.from, p.to)
		return
	}
	if share(fate, 1) < rates.loss {
		w.tally.lost++ // retransmitted
		at += 2 * l.base
		if fate&1 != 0 {
			at += retransmit
		}
	}
	if share(fate, 3) < rates.delay {
		w.tally.delayed++
		at += upTo(l.rng, 300*time.Millisecond)
	}
	l.last = max(at, l.last)
	w.stage.packet(EventSent, p, l.last)
	n.deliver(l.last, p)
}

// stall records that a partition holds up a connection. The connection breaks if
// this lasts too long.
func (n *network) stall(l *link, from, to *endpoint) {
	l.stalledAt = n.w.now
	epoch := l.epoch
	n.w.later(patience, func() {
		if l.epoch != epoch || l.stalledAt == 0 {
			return
		}
		n.w.tally.broken++
		n.disconnect(l, from, to)
	})
}

// reset breaks a connection between two running servers, which then reconnect.
func (n *network) reset(l *link, from, to *endpoint) {
	n.w.tally.reset++
	n.notifyEnd(l, from, to)
	n.disconnect(l, from, to)
	l.upAt = n.w.now + n.dial(l, redialDelay)
}

// notifyEnd lets a server detect the end of a connection, after everything that was sent on it.
func (n *network) notifyEnd(l *link, from, to *endpoint) {
	if n.w.now >= l.upAt && !n.isCut(from, to) {
		p := &packet{from: from, to: to, link: l, ended: true}
		n.squeezeFrame(p, func() { n.deliver(max(l.last, n.w.now+l.base), p) })
	}
}

// disconnect ends a connection. Data in flight is lost.
func (n *network) disconnect(l *link, from, to *endpoint) {
	n.excuseRepeats(from, to)
	l.epoch++
	l.upAt, l.pending, l.stalledAt, l.held, l.last = never, 0, 0, nil, 0
	n.w.note("the connection from %v to %v ends", from.peer.ID, to.peer.ID)
}

// dial returns how long it takes to connect: a round trip, and up to most.
func (n *network) dial(l *link, most time.Duration) time.Duration { return 2*l.base + n.delay(l, most) }

// delay draws a delay of up to most.
func (n *network) delay(l *link, most time.Duration) time.Duration {
	if n.w.plan.calm {
		most = time.Millisecond
	}
	return upTo(l.rng, most)
}

// partitionEnded releases the data that the partition held up, and reconnects servers.
func (n *network) partitionEnded() {
	for i, row := range n.links {
		for j, l := range row {
			if l != nil {
				n.reconnect(l, n.endpoints[i], n.endpoints[j])
			}
		}
	}
}

func (n *network) reconnect(l *link, from, to *endpoint) {
	if !n.streams || n.isCut(from, to) || n.isCut(to, from) {
		return
	}
	if l.upAt == never && from.host.up() && to.host.up() {
		l.upAt = n.w.now + n.dial(l, redialDelay)
	}
	if l.stalledAt != 0 {
		held := l.held
		l.stalledAt, l.held = 0, nil
		l.last = max(l.last, n.w.now+n.delay(l, 2*retransmit))
		for _, p := range held {
			n.flow(l, p)
		}
	}
}

// hostUp connects a started host with all reachable hosts that are up.
func (n *network) hostUp(e *endpoint) {
	n.each(e, func(l *link, from, to *endpoint) {
		n.disconnect(l, from, to)
		if !n.isCut(from, to) && !n.isCut(to, from) && from.host.up() && to.host.up() {
			l.upAt = n.w.now + n.dial(l, 100*time.Millisecond)
		}
	})
}

// processEnded closes the connections from a host whose process has ended while
// its machine keeps running, so that the peers detect it.
func (n *network) processEnded(e *endpoint) {
	if e.peer.Role == protocol.RoleProposer {
		n.portClosed(e)
	}
	n.each(e, func(l *link, from, to *endpoint) {
		if from == e {
			n.notifyEnd(l, from, to)
		}
	})
}

// each calls do for both directions between e and every other list server.
func (n *network) each(e *endpoint, do func(l *link, from, to *endpoint)) {
	if !n.streams {
		return
	}
	for _, other := range n.endpoints {
		if other != e {
			do(n.link(e, other), e, other)
			do(n.link(other, e), other, e)
		}
	}
}
