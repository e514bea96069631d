package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"paxos/internal/lab/fault"
)

// breakNetwork cuts off one machine, or a random half of all machines and clients,
// in one or both directions.
func breakNetwork(w *world, f *Fault, r *rand.Rand, _ *host) func() {
	oneWay := f.Kind == fault.OneWay
	c := &cut{oneWay: oneWay}
	alone := w.victim(r, func(*host) bool { return true })
	far := r.IntN(2) // the side cut off: with one-way, 0 cannot send, 1 cannot receive
	if r.IntN(2) == 0 && alone != nil {
		c.side = func(e *endpoint) int {
			if e.host == alone {
				return far
			}
			return 1 - far
		}
	} else {
		number := uint64(f.Number)
		c.side = func(e *endpoint) int { return w.random("side", number, e.key).IntN(2) }
	}
	w.done(f, w.sideOf(c, 1), "cut off")
	if oneWay {
		f.What = "receives nothing from the others"
	}
	return w.network.cutOff(c)
}

// breakConnections resets the connections from a running list server to one or all others.
func breakConnections(w *world, f *Fault, r *rand.Rand, h *host) func() {
	if !w.network.streams {
		return nil
	}
	only := r.IntN(2 * len(w.hosts))
	for i, other := range w.hosts {
		if other != h && (only >= len(w.hosts) || only == i) {
			w.network.reset(w.network.link(h.end, other.end), h.end, other.end)
		}
	}
	w.done(f, fmt.Sprint(h), "has its connections reset")
	return nil
}

// sideOf returns the names of the hosts on one side.
func (w *world) sideOf(c *cut, side int) string {
	var names []string
	for _, h := range w.hosts {
		if !h.gone && c.sideOf(h.end) == side {
			names = append(names, fmt.Sprint(h))
		}
	}
	return strings.Join(names, " ")
}

// cut is a network partition. Datagrams that cross it are lost or held up.
type cut struct {
	oneWay    bool // blocks only datagrams from side 0 to side 1
	hostsOnly bool // does not affect multicast clients
	side      func(e *endpoint) int
	sides     []int8 // by endpoint: its side plus 1; 0: not yet determined
}

// oneSide returns a cut.side with some hosts on side 1.
func oneSide(hosts ...*host) func(*endpoint) int {
	return func(e *endpoint) int {
		if slices.Contains(hosts, e.host) {
			return 1
		}
		return 0
	}
}

func (c *cut) sideOf(e *endpoint) int {
	for len(c.sides) <= e.number {
		c.sides = append(c.sides, 0)
	}
	if c.sides[e.number] == 0 {
		c.sides[e.number] = int8(c.side(e)) + 1
	}
	return int(c.sides[e.number]) - 1
}

// isCut reports whether a partition blocks datagrams from one endpoint to another.
func (n *network) isCut(from, to *endpoint) bool {
	if n.w.stage.IsCut(from.peer.ID, to.peer.ID) {
		return true
	}
	for _, c := range n.cuts {
		if c.hostsOnly && (from.host == nil || to.host == nil) {
			continue
		}
		a, b := c.sideOf(from), c.sideOf(to)
		if a != b && (!c.oneWay || a == 0) {
			return true
		}
	}
	return false
}

// cutOff starts a partition and returns a function that ends it.
func (n *network) cutOff(c *cut) (heal func()) {
	n.cuts = append(n.cuts, c)
	return func() {
		n.cuts = slices.DeleteFunc(n.cuts, func(x *cut) bool { return x == c })
		n.partitionEnded()
	}
}
