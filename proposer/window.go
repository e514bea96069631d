package proposer

import (
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// window limits the bytes of Accepts in flight, so that they fit the receivers'
// socket buffers, and determines when they must be lost. The limit is halved after
// a retransmission, and grows by one value for each full window that is settled.
//
// More than shortPathBytes are in flight only if the path needs them to stay busy.
// Otherwise they would wait in a queue, in front of the heartbeats.
type window struct {
	valueCost int // size of a full value's Accept
	maxBytes  int // limit in the configuration
	allowed   int // the lowest one of that and of the acceptors' limits
	limit     int // the part of that which the path needs
	inFlight  int // values in flight
	bytes     int // size of their Accepts

	congestion   int // current size of the window, up to limit
	open         int // the part of it that the slowest acceptor allows
	halvedAt     protocol.Time
	timer        rtt.Timer
	queuedAt     protocol.Time // when a queue last reduced the window
	path         rtt.Path
	unanswered   int           // bytes of the copies since the last Accepted
	retransmitAt protocol.Time // when a retransmission may be due; 0: nothing is in flight
}

// shortPathBytes is a window that keeps the disks busy if the network takes no time.
const shortPathBytes = 1 << 20

func newWindow(cfg Config) window {
	one := cfg.ValueBytes + protocol.AcceptOverhead + protocol.FrameOverhead
	w := window{valueCost: one, maxBytes: max(cfg.WindowBytes, one)}
	w.timer = rtt.Timer{Least: cfg.retransmitMin, Most: cfg.retransmitMax, Reliable: cfg.Reliable}
	w.allowed = w.maxBytes
	w.adjust()
	return w
}

// adjust sets the limit from what the acceptors allow and the path needs.
func (w *window) adjust() {
	recovering := w.congestion < w.limit // from a loss
	w.limit = min(w.allowed, max(w.path.Window(), shortPathBytes))
	if !recovering || w.congestion > w.limit {
		w.congestion = w.limit
	}
}

// clear resets what is in flight, and keeps the measurements.
func (w *window) clear() {
	w.inFlight, w.bytes, w.retransmitAt = 0, 0, 0
	w.unanswered = 0
}

func (w *window) fits(cost int) bool {
	return w.inFlight == 0 && w.open > 0 || w.bytes+cost <= w.open
}

func (w *window) sent(cost int) {
	w.inFlight++
	w.bytes += cost
}

func (w *window) settled(cost int) {
	w.inFlight--
	w.bytes -= cost
	if w.inFlight < 0 || w.bytes < 0 {
		panic("proposer: more instances settled than proposed")
	}
	step := w.valueCost
	if w.timer.Congested() {
		step = rtt.CongestedStep
	}
	w.congestion = min(w.congestion+max(scale(step, cost, w.congestion), 1), w.limit)
}

// scale returns n*part/whole. It multiplies in 64 bits to avoid an overflow.
func scale(n, part, whole int) int { return int(int64(n) * int64(part) / int64(whole)) }

// lost halves the window, once for all losses within a timeout, but never below
// an eighth of the limit or one value, because datagrams are also lost by chance.
func (w *window) lost(now protocol.Time) {
	if now < w.halvedAt.Add(w.timer.Wait(0)) && w.halvedAt != 0 {
		return
	}
	w.halvedAt = now
	w.congestion = min(max(w.congestion/2, w.limit/8, w.valueCost), w.congestion)
}

// probed halves what is in flight if a heartbeat has met a queue, which would soon drop
// datagrams. The round trip of an Accept cannot show that, because it includes the disks.
func (w *window) probed(now, sentAt protocol.Time) {
	least := max(2*rtt.LeastWindow, w.valueCost)
	if w.timer.Probed(now.Sub(sentAt)) && !w.timer.Reliable && w.bytes > least && sentAt >= w.queuedAt {
		w.queuedAt = now
		w.congestion = min(max(w.bytes/2, least), w.congestion)
	}
	if w.inFlight > 0 { // the wait may have become shorter
		w.arm(now.Add(w.timer.Wait(0)))
	}
}

// wait returns when an Accept is sent again after that many timeouts of its own. While nothing is
// answered, the copies of the others count too. Otherwise each new value would begin with quick copies again.
func (w *window) wait(timeouts int) time.Duration {
	return w.timer.Wait(max(timeouts, w.unanswered/rtt.LeastWindow))
}

// arm makes sure that a Tick is due at the given time.
func (w *window) arm(at protocol.Time) {
	if w.retransmitAt == 0 || at < w.retransmitAt {
		w.retransmitAt = at
	}
}
