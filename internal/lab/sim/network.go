package sim

import (
	"bytes"
	"math/rand/v2"
	"time"

	"paxos/internal/transport"
	"paxos/protocol"
)

// network carries datagrams between endpoints: over multicast groups (this file),
// or over connections between list servers (streams.go).
type network struct {
	w         *world
	streams   bool
	endpoints []*endpoint
	groups    [protocol.Groups][]*endpoint // receivers, by group
	links     [][]*link                    // by the numbers of sender and receiver
	cuts      []*cut                       // active partitions
}

// endpoint is the network interface of a host or a multicast client.
type endpoint struct {
	network          *network
	number           int
	key              uint64 // seed of its randomness; depends on the peer, not on the order of creation
	peer             protocol.Peer
	region           int
	host             *host                                          // nil for a client
	onMessage        func(from protocol.Sender, m protocol.Message) // of a client
	peers            map[protocol.NodeID]bool                       // of a list server: the peers it knows
	queue            []*packet                                      // receive buffer
	queued           int                                            // bytes used in the receive buffer
	ended            []protocol.NodeID                              // disconnected since the last Receive
	closed           bool
	uplink, downlink bottleneck
	stats            transport.Stats
}

// packet is a datagram in flight. All receivers share its bytes, which never change.
type packet struct {
	from  *endpoint
	to    *endpoint
	data  []byte
	group protocol.Group
	link  *link // the connection that it was sent on, if any
	epoch int   // of the link
	ended bool  // marks the end of a connection; there is no datagram
	read  bool  // the receiving process has taken it
	id    int   // in a Stage's events

}

// link is the path from one endpoint to another.
type link struct {
	rng  *rand.Rand
	base time.Duration // minimum latency
	last time.Duration // arrival time of the last datagram in order
	stream
}

func (n *network) join(p protocol.Peer, h *host) *endpoint {
	e := &endpoint{network: n, number: len(n.endpoints), key: uint64(p.Role)<<32 | uint64(p.ID), peer: p, host: h}
	e.region = n.w.random("region", e.key).IntN(len(regions))
	n.endpoints = append(n.endpoints, e)
	n.links = append(n.links, nil)
	for _, g := range p.Role.Joins() {
		n.groups[g] = append(n.groups[g], e)
	}
	return e
}

// carry sends a datagram. It retains data.
func (n *network) carry(from *endpoint, group protocol.Group, only protocol.Peer, data []byte) {
	data = n.w.stage.leaves(from, data)
	from.stats.SentDatagrams++
	from.stats.SentBytes += uint64(len(data))
	n.w.tally.sent++
	if n.streams {
		n.sendToServers(from, group, only, data)
		return
	}
	// The network copies a multicast datagram after it has crossed the sender's link.
	fits := n.squeeze(&from.uplink, &packet{data: data}, func() {
		for _, to := range n.groups[group] {
			if to != from && !to.closed {
				n.datagram(&packet{from: from, to: to, data: data, group: group})
			}
		}
	})
	if !fits {
		n.w.tally.lost++
	}
}

// link returns the path between two endpoints.
func (n *network) link(from, to *endpoint) *link {
	row := n.links[from.number]
	for len(row) <= to.number {
		row = append(row, nil)
	}
	n.links[from.number] = row
	l := row[to.number]
	if l == nil {
		l = &link{rng: n.w.random("link", from.key, to.key, uint64(from.number), uint64(to.number)), base: n.w.plan.latency}
		if n.w.plan.wan {
			l.base += oneWay(from.region, to.region)
		}
		row[to.number] = l
	}
	return l
}

// datagram sends a datagram to one receiver.
func (n *network) datagram(p *packet) {
	w := n.w
	if n.isCut(p.from, p.to) {
		w.tally.cut++
		w.stage.packet(EventLost, p, 0)
		return
	}
	if !n.squeeze(&p.to.downlink, p, func() { n.propagateDatagram(p) }) {
		w.tally.lost++
		w.stage.packet(EventLost, p, 0)
	}
}

// propagateDatagram draws the faults of a datagram for one receiver, and schedules its delivery.
func (n *network) propagateDatagram(p *packet) {
	w := n.w
	l := n.link(p.from, p.to)
	rates := &w.plan.rates
	fate := l.rng.Uint64()
	at := w.now + l.base + w.jitter(fate)
	switch {
	case share(fate, 0) < rates.loss:
		w.tally.lost++
		w.stage.packet(EventLost, p, 0)
		return
	case share(fate, 1) < rates.duplication:
		w.tally.duplicated++
		duplicate := *p
		n.deliver(w.now+l.base+upTo(l.rng, 10*time.Millisecond), &duplicate)
	}
	if share(fate, 3) < rates.delay {
		w.tally.delayed++
		at += upTo(l.rng, 300*time.Millisecond)
		n.deliver(at, p)
		return
	}
	if share(fate, 2) < rates.reordering {
		w.tally.reordered++
		at += upTo(l.rng, 4*l.base+2*time.Millisecond)
	} else {
		at = max(at, l.last) // datagrams that are not reordered arrive in order
		l.last = at
	}
	n.deliver(at, p)
}

// share returns the i-th of four numbers in [0, 1) from a random word. So each
// datagram draws one word, whatever the rates are.
func share(word uint64, i int) float64 { return float64(uint16(word>>(16*i))) / (1 << 16) }

// jitter returns the additional latency of a datagram.
func (w *world) jitter(fate uint64) time.Duration {
	if w.plan.jitter == 0 {
		return 0
	}
	return time.Duration((fate * 0x9e3779b97f4a7c15) % uint64(w.plan.jitter))
}

func (n *network) deliver(at time.Duration, p *packet) {
	if !n.streams { // a stream reports its own
		n.w.stage.packet(EventSent, p, at)
	}
	n.w.schedule(event{at: at, kind: eventDelivery, packet: p})
}

// arrive delivers a datagram to the receiver's buffer or to a client. It reports
// whether this had any effect.
func (n *network) arrive(p *packet) bool {
	to := p.to
	if p.ended {
		return to.connectionEnded(p.from)
	}
	if n.w.stage.holdsBack(p) {
		return false
	}
	if n.w.trace != nil {
		n.w.trace.arrives(p)
	}
	switch {
	case to.closed, to.host != nil && !to.host.up(), p.orphaned(): // the receiver or the connection has ended
		n.w.stage.packet(EventDropped, p, 0)
		return false
	case to.onMessage != nil:
		n.deliverToClient(p)
		return true
	case p.link == nil && to.queued+bufferCost(len(p.data)) > n.w.plan.buffer:
		to.stats.Overflowed++
		n.w.tally.overflowed++
		n.w.stage.packet(EventDropped, p, 0)
		return true
	}
	if n.w.plan.hosts && to.host.signalled(p) {
		return true
	}
	to.queued += bufferCost(len(p.data))
	to.queue = append(to.queue, p)
	n.w.stage.packet(EventArrived, p, 0)
	p.data = n.w.stage.reaches(to, p.data)
	to.host.arrived(p.data)
	return true
}

// portClosed stands in for the port check of the roles, in half of the runs: each proposer and
// acceptor that can reach the host of an ended proposer detects the end, each at its own time.
func (n *network) portClosed(e *endpoint) {
	if n.w.random("port check").IntN(2) == 0 {
		return
	}
	rng := n.w.random("port closed", e.key, uint64(n.w.now))
	for _, to := range n.groups[protocol.GroupAcceptors] {
		if to != e && to.peer.Role != protocol.RoleLearner && !n.isCut(e, to) {
			n.w.schedule(event{at: n.w.now + upTo(rng, 100*time.Millisecond), kind: eventDelivery, packet: &packet{from: e, to: to, ended: true}})
		}
	}
}

// connectionEnded records the end of a connection, and reports whether the host was up.
func (e *endpoint) connectionEnded(from *endpoint) bool {
	if !e.host.up() {
		return false
	}
	e.network.w.note("%v detects the end of the connection from %v", e, from)
	e.ended = append(e.ended, from.peer.ID)
	e.host.arrived(nil)
	return true
}

func (n *network) deliverToClient(p *packet) {
	from, m, err := protocol.DecodeMessage(n.w.plan.cluster, p.data)
	if err != nil {
		n.w.fail("network", "%s %d sent a malformed datagram to a client: %v", p.from.peer.Role, p.from.peer.ID, err)
	}
	p.to.onMessage(from, m)
}

// bufferCost returns the approximate space of a datagram in a receive buffer, in bytes.
func bufferCost(bytes int) int { return bytes + 768 }

// take empties the receive buffer into the given slice.
func (e *endpoint) take(into []transport.Datagram) []transport.Datagram {
	for i, p := range e.queue {
		into = append(into, transport.Datagram{Group: p.group, Data: p.data})
		e.stats.ReceivedDatagrams++
		e.stats.ReceivedBytes += uint64(len(p.data))
		if p.link != nil && p.epoch == p.link.epoch { // reading frees space in the connection's queue
			p.link.pending -= len(p.data) + frameCost
		}
		p.read = true
		e.queue[i] = nil
	}
	e.queue, e.queued = e.queue[:0], 0
	return into
}

// The regions, and the round trips between them in milliseconds, as published by cloud providers.
var (
	regions = [...]string{"virginia", "oregon", "ireland", "frankfurt", "tokyo", "singapore", "sydney", "sao-paulo"}

	roundTrips = [len(regions)][len(regions)]int{
		{1, 70, 70, 90, 150, 215, 200, 115},
		{70, 1, 125, 145, 100, 165, 140, 175},
		{70, 125, 1, 25, 205, 175, 255, 180},
		{90, 145, 25, 1, 225, 160, 285, 200},
		{150, 100, 205, 225, 1, 70, 105, 255},
		{215, 165, 175, 160, 70, 1, 92, 325},
		{200, 140, 255, 285, 105, 92, 1, 310},
		{115, 175, 180, 200, 255, 325, 310, 1},
	}
)

// oneWay returns the latency between two regions: half of the round trip.
func oneWay(from, to int) time.Duration {
	return time.Duration(roundTrips[from][to]) * time.Millisecond / 2
}

// socket is the transport of a host's process, for one of its lives.
type socket struct {
	end  *endpoint
	host *host
	life int

	ended []protocol.NodeID // see transport.Connected
}

var _ transport.Connected = (*socket)(nil)

// Send implements transport.Transport.
func (s *socket) Send(out []transport.Datagram) {
	for _, d := range out {
		if s.host.life != s.life || len(d.Data) > protocol.MaxDatagram {
			s.end.stats.SendFailures++
			continue
		}
		s.end.network.carry(s.end, d.Group, d.Only, bytes.Clone(d.Data))
	}
}

// Receive implements transport.Transport. It never blocks.
func (s *socket) Receive(into []transport.Datagram) ([]transport.Datagram, error) {
	s.ended, s.end.ended = s.end.ended, nil
	all := s.end.take(into)
	if s.end.network.w.plan.unhealthy && s.host.checked() {
		s.host.watchReceived(all[len(into):])
	}
	return all, nil
}

// Disconnected implements transport.Connected. With multicast, it returns what portClosed reports.
func (s *socket) Disconnected() []protocol.NodeID {
	if role := s.end.peer.Role; len(s.ended) > 0 && (role == protocol.RoleAcceptor || role == protocol.RoleProposer) {
		s.end.network.w.count("closed ports detected", len(s.ended))
	}
	return s.ended
}

// Wake implements transport.Transport. It schedules a turn.
func (s *socket) Wake() {
	if s.host.life == s.life && s.host.up() {
		s.host.wakeSoon()
	}
}

// WakeAt implements transport.Transport. It does nothing, because the host uses Process.Deadline.
func (s *socket) WakeAt(time.Time) {}

// MaxDatagram implements transport.Transport.
func (s *socket) MaxDatagram() int { return s.end.network.w.plan.datagram }

// Window implements transport.Transport. It returns half of the buffer.
func (s *socket) Window() int {
	p := &s.end.network.w.plan
	if s.end.network.streams {
		return max(p.queue/2/bufferCost(p.datagram), 1) * p.datagram
	}
	return max(p.buffer/2/bufferCost(p.datagram), 1) * p.datagram
}

// Stats implements transport.Transport.
func (s *socket) Stats() transport.Stats { return s.end.stats }

// Close implements transport.Transport.
func (s *socket) Close() error { return nil }
