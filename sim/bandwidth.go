package sim

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// bottleneck is one direction of a machine's link to the network, while that is narrow.
// The traffic of all its peers shares it, and waits in one queue.
type bottleneck struct {
	bytesPerSecond int
	queueBytes     int           // further datagrams are dropped; the sender of a stream keeps its data instead
	freeAt         time.Duration // when the queue will be empty
	until          time.Duration // when the link is wide again
}

// breakBandwidth narrows the link of a machine, in one or both directions.
func breakBandwidth(w *world, f *Fault, r *rand.Rand, h *host) func() {
	e := h.end
	if e.uplink != nil || e.downlink != nil {
		return nil
	}
	b := bottleneck{bytesPerSecond: 4_000 << r.IntN(9), queueBytes: pick(r, 16<<10, 64<<10, 1<<20), until: f.Until}
	direction := pick(r, "sends", "receives", "sends and receives")
	if direction != "receives" {
		e.uplink = new(b)
	}
	if direction != "sends" {
		e.downlink = new(b)
	}
	w.done(f, fmt.Sprint(h), fmt.Sprintf("%s at most %d kB/s", direction, b.bytesPerSecond/1000))
	return func() {
		e.uplink = nil
		e.downlink = nil
	}
}

// squeeze returns when a packet has passed the bottlenecks on its way, unless a full queue drops it.
func (n *network) squeeze(p *packet) (left time.Duration, fits bool) {
	left = n.w.now
	for _, b := range [...]*bottleneck{p.from.uplink, p.to.downlink} {
		if b == nil {
			continue
		}
		if !n.streams && b.freeAt-left > b.timeFor(b.queueBytes) {
			n.w.count("dropped at narrow links", 1)
			return left, false
		}
		if b.freeAt > left {
			n.w.count("queued at narrow links", 1)
		}
		b.freeAt = max(b.freeAt, left) + b.timeFor(len(p.data)+frameCost)
		left = max(left, min(b.freeAt, b.until))
	}
	return left, true
}

func (b *bottleneck) timeFor(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / time.Duration(b.bytesPerSecond)
}
