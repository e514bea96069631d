package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// bottleneck is one direction of a machine's link to the network. While it is narrow, datagrams
// wait in one queue, and connections get equal shares, as with TCP. The zero value has no limit.
type bottleneck struct {
	bytesPerSecond int // 0: no limit
	queueBytes     int // further datagrams are dropped; the sender of a stream keeps its data instead

	offered int     // bytes so far, also without a limit
	queued  int     // bytes in all lanes
	lanes   []*lane // those with packets
	sending *lane   // its first packet is being transmitted; nil: the link is idle
}

// lane is the queue of one connection, or of all datagrams.
type lane struct {
	link    *link // nil for datagrams
	waiting []crossing
	served  int // bytes; the lane with the fewest is next
}

// crossing is a packet in a bottleneck.
type crossing struct {
	packet *packet
	passed func()
}

// breakBandwidth narrows the link of a machine, in one or both directions.
func breakBandwidth(w *world, f *Fault, r *rand.Rand, h *host) func() {
	e := h.end
	if e.uplink.bytesPerSecond != 0 || e.downlink.bytesPerSecond != 0 {
		return nil
	}
	rate := 4_000 << r.IntN(9)
	queueBytes := pick(r, 4<<10, 64<<10, 1<<20)
	direction := pick(r, "sends", "receives", "sends and receives")
	if direction != "receives" {
		e.uplink.narrow(rate, queueBytes)
	}
	if direction != "sends" {
		e.downlink.narrow(rate, queueBytes)
	}
	w.done(f, fmt.Sprint(h), fmt.Sprintf("%s at most %d kB/s", direction, rate/1000))
	return e.widen
}

func (b *bottleneck) narrow(bytesPerSecond, queueBytes int) {
	b.bytesPerSecond = bytesPerSecond
	b.queueBytes = queueBytes
}

// widen removes the limits of an endpoint's link. All waiting packets pass at once.
func (e *endpoint) widen() {
	for _, b := range [...]*bottleneck{&e.uplink, &e.downlink} {
		lanes := b.lanes
		*b = bottleneck{offered: b.offered}
		for _, q := range lanes {
			for _, c := range q.waiting {
				c.pass()
			}
		}
	}
}

// squeezeFrame calls passed when a frame has crossed the links of its sender and its receiver.
func (n *network) squeezeFrame(p *packet, passed func()) {
	n.squeeze(&p.from.uplink, p, func() { n.squeeze(&p.to.downlink, p, passed) })
}

// squeeze calls passed when a packet has crossed a bottleneck. It returns false if a full queue drops the packet.
func (n *network) squeeze(b *bottleneck, p *packet, passed func()) bool {
	b.offered += p.size()
	if b.bytesPerSecond == 0 {
		passed()
		return true
	}
	if !n.streams && b.queued > b.queueBytes {
		n.w.count("dropped at narrow links", 1)
		return false
	}
	q := b.laneOf(p.link)
	q.waiting = append(q.waiting, crossing{packet: p, passed: passed})
	b.queued += p.size()
	if b.sending == nil {
		n.transmit(b)
	} else {
		n.w.count("queued at narrow links", 1)
	}
	return true
}

// laneOf returns the lane of a connection, and adds it if necessary.
func (b *bottleneck) laneOf(l *link) *lane {
	for _, q := range b.lanes {
		if q.link == l {
			return q
		}
	}
	q := &lane{link: l}
	if b.sending != nil { // a connection earns no credit while it is idle
		q.served = b.sending.served
	}
	b.lanes = append(b.lanes, q)
	return q
}

// transmit sends the waiting packets, one after the other.
func (n *network) transmit(b *bottleneck) {
	b.lanes = slices.DeleteFunc(b.lanes, func(q *lane) bool { return len(q.waiting) == 0 })
	if len(b.lanes) == 0 {
		b.sending = nil
		return
	}
	q := slices.MinFunc(b.lanes, func(x, y *lane) int { return cmp.Compare(x.served, y.served) })
	b.sending = q
	c := q.waiting[0]
	bytes := c.packet.size()
	if c.packet.orphaned() {
		bytes = 0
	}
	takes := time.Duration(bytes) * time.Second / time.Duration(b.bytesPerSecond)
	n.w.schedule(event{at: n.w.now + takes, kind: eventLink, do: func() {
		if b.sending != q { // the link was widened
			return
		}
		q.waiting = q.waiting[1:]
		q.served += bytes
		b.queued -= c.packet.size()
		c.pass()
		n.transmit(b)
	}})
}

func (c crossing) pass() {
	if !c.packet.orphaned() {
		c.passed()
	}
}

// size returns the bytes that a packet takes on a link.
func (p *packet) size() int { return len(p.data) + frameCost }

// orphaned reports whether a packet has data of a connection that has ended.
func (p *packet) orphaned() bool { return p.link != nil && !p.ended && p.epoch != p.link.epoch }
