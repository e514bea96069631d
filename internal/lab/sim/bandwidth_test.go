package sim

import (
	"testing"
	"time"

	"paxos/protocol"
)

// narrowSender returns a network of three endpoints. The first sends one testFrame per second.
func narrowSender(role protocol.Role) *network {
	w := emptyWorld(Options{})
	w.network = &network{w: w, streams: role == protocol.RoleServer}
	for id := range protocol.NodeID(3) {
		w.machine(protocol.Peer{Role: role, ID: id + 1})
	}
	w.network.endpoints[0].uplink.narrow(len(testFrame)+frameCost, 1<<20)
	return w.network
}

var testFrame = make([]byte, 1000)

func queueFrames(n *network, receiver, count int, passed func()) {
	from := n.endpoints[0]
	to := n.endpoints[receiver]
	l := n.link(from, to)
	for range count {
		n.squeezeFrame(&packet{from: from, to: to, data: testFrame, link: l, epoch: l.epoch}, passed)
	}
}

func runUntilIdle(w *world) time.Duration {
	for len(w.queue) > 0 {
		w.step()
	}
	return w.now
}

func TestAMulticastDatagramCrossesTheUplinkOnce(t *testing.T) {
	n := narrowSender(protocol.RoleAcceptor)
	n.carry(n.endpoints[0], protocol.GroupAcceptors, protocol.Peer{}, testFrame)
	if took := runUntilIdle(n.w); took != time.Second {
		t.Errorf("it took %v", took)
	}
}

func TestAnEndedConnectionFreesANarrowLink(t *testing.T) {
	n := narrowSender(protocol.RoleServer)
	queueFrames(n, 1, 10, func() { t.Error("a frame of the ended connection passed") })
	n.each(n.endpoints[1], n.disconnect)
	queueFrames(n, 1, 1, func() {})
	if took := runUntilIdle(n.w); took != 2*time.Second { // the first frame was already on the wire
		t.Errorf("it took %v", took)
	}
}

func TestConnectionsShareANarrowLink(t *testing.T) {
	n := narrowSender(protocol.RoleServer)
	var last time.Duration
	queueFrames(n, 1, 10, func() {})
	queueFrames(n, 2, 2, func() { last = n.w.now })
	if all := runUntilIdle(n.w); all != 12*time.Second || last != 4*time.Second {
		t.Errorf("the short queue took %v, and both %v", last, all)
	}
}
