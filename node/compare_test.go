package node

import (
	"errors"
	"slices"
	"testing"
	"time"

	"paxos/protocol"
	"paxos/transport"
)

// compared starts servers that compare their states, and appends entries until count are in the list.
func (w *manualCluster) compared(servers, count int) []*manualHost {
	for id := 1; id <= servers; id++ {
		h := w.host(protocol.RoleServer, protocol.NodeID(id))
		h.tune = func(o *Options, _ *Env) { o.Compare = true }
		h.start()
	}
	w.grow(count)
	return w.hosts
}

// grow appends entries until count are in the list of every server.
func (w *manualCluster) grow(count int) {
	w.t.Helper()
	first := w.hosts[slices.IndexFunc(w.hosts, func(h *manualHost) bool { return h.process != nil })]
	for at := int(first.process.List().Length()); at < count; at += 64 {
		c := first.process.Append(payloads(numbered("value", min(64, count-at))...))
		w.until("the values are appended", c.Done)
		if c.Err() != nil {
			w.t.Fatal(c.Err())
		}
	}
	for _, h := range w.hosts {
		if h.process != nil {
			w.until("a server has caught up", func() bool { return h.process.List().Length() >= uint64(count) })
		}
	}
}

func TestEqualListsAgreeAlsoAfterARestart(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	servers := w.compared(3, 2*protocol.ChunkEntries)
	w.until("all have agreed on two chunks", func() bool {
		return servers[0].process.Compared().Agreed == 2 && servers[1].process.Compared().Agreed == 2 && servers[2].process.Compared().Agreed == 2
	})
	w.grow(2*protocol.ChunkEntries + 500)
	servers[2].crash()
	w.grow(2*protocol.ChunkEntries + 600)
	servers[2].start()
	w.grow(4 * protocol.ChunkEntries)
	w.until("the restarted server has agreed on the next whole chunk", func() bool { return servers[2].process.Compared().Agreed > 0 })
	for _, h := range servers {
		if f := h.process.Compared(); f.Differences != 0 {
			t.Errorf("%v: %+v", h.peer, f)
		}
	}
}

// untilDiverged runs the cluster until a server ends because it differs, and returns it.
func (w *manualCluster) untilDiverged() (odd *manualHost) {
	w.t.Helper()
	w.ended = func(h *manualHost, err error) {
		if odd = h; !errors.Is(err, ErrDiverged) {
			w.t.Errorf("%v: %v, want %v", h.peer, err, ErrDiverged)
		}
	}
	w.until("a server stops", func() bool { return odd != nil })
	w.ended = nil
	return odd
}

func TestTheServerThatDiffersFromAMajorityStops(t *testing.T) {
	for odd := range 3 {
		w := newManualCluster(t, uint64(odd), 3)
		w.quiet = true
		servers := w.compared(3, 10)
		for i, h := range servers {
			sum := uint64(7)
			if i == odd {
				sum = 8
			}
			h.process.ReportChecksum(protocol.ChunkEntries, sum)
		}
		if h := w.untilDiverged(); h != servers[odd] {
			t.Fatalf("server %d differs, but %v stopped", odd+1, h.peer)
		}
		w.grow(100) // the others continue
		for _, x := range servers {
			if x.process != nil && x.process.Compared().Differences != 1 {
				t.Errorf("%v: %+v", x.peer, x.process.Compared())
			}
		}
	}
}

// Docker and Kubernetes start a server again, whatever its exit code is.
func TestAServerThatDiffersDoesNotStartAgain(t *testing.T) {
	w := newManualCluster(t, 3, 3)
	w.quiet = true
	servers := w.compared(3, 10)
	odd := servers[2]
	process := odd.process
	for i, h := range servers {
		h.process.ReportChecksum(protocol.ChunkEntries, uint64(7+i/2))
	}
	w.untilDiverged()
	if err := process.Stop(); !errors.Is(err, ErrDiverged) {
		t.Errorf("stop: %v, want %v", err, ErrDiverged)
	}
	if err := odd.open(); !errors.Is(err, ErrDiverged) {
		t.Errorf("start: %v, want %v", err, ErrDiverged)
	}
}

// A server that was cut off when the others reported their checksums gets them when it reports its own.
func TestAServerThatReportsLateLearnsThatItDiffers(t *testing.T) {
	w := newManualCluster(t, 5, 3)
	w.quiet = true
	servers := w.compared(3, 10)
	late := servers[2]
	late.crash()
	for _, h := range servers[:2] {
		h.process.ReportChecksum(protocol.ChunkEntries, 7)
	}
	w.pass(time.Second)
	late.wire.in = nil // a host that is down receives nothing
	late.start()
	w.grow(20)
	late.process.ReportChecksum(protocol.ChunkEntries, 8)
	if h := w.untilDiverged(); h != late {
		t.Errorf("%v stopped", h.peer)
	}
}

func TestWipedServersDoNotStopTheOneThatHasTheList(t *testing.T) {
	w := newManualCluster(t, 7, 3)
	w.quiet = true
	sound := w.compared(3, 10)[0]
	w.until("it knows the stores of the others", func() bool { return len(sound.process.loop.machine.Pins.List()) == 3 })
	sound.process.ReportChecksum(protocol.ChunkEntries, 7)
	for id := protocol.NodeID(2); id <= 3; id++ {
		wiped := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: id}, Store: 1}
		data := protocol.AppendMessage(nil, 7, wiped, &protocol.Checksum{Machine: true, Index: protocol.ChunkEntries, Sum: 8})
		sound.wire.in = append(sound.wire.in, transport.Datagram{Group: protocol.GroupLearners, Data: data})
	}
	w.pass(time.Second) // the test fails if the server stops
	if f := sound.process.Compared(); f.Differences != 0 {
		t.Errorf("%+v", f)
	}
}

func TestTwoServersThatDifferContinueAndReportIt(t *testing.T) {
	w := newManualCluster(t, 6, 2)
	w.quiet = true
	servers := w.compared(2, 10)
	servers[0].process.ReportChecksum(protocol.ChunkEntries, 7)
	servers[1].process.ReportChecksum(protocol.ChunkEntries, 8)
	w.until("both know", func() bool {
		return servers[0].process.Compared().Differences == 1 && servers[1].process.Compared().Differences == 1
	})
	w.grow(100)
}
