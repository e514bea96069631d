// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"errors"
	"slices"
	"testing"
	"time"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/transport"
	"paxos/protocol"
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

// mislead makes a server apply other entries than those that the others then decide.
func (h *manualHost) mislead(entries ...string) {
	m := h.process.loop.machine
	last, _ := m.List.Session(1)
	var value protocol.Value
	if len(entries) > 0 {
		run := protocol.Run{Session: 1, First: last + 1, Count: len(entries)}
		for _, e := range entries {
			run.Block = protocol.AppendPayload(run.Block, []byte(e))
		}
		value = value.AppendRun(run)
	}
	i := m.List.Applied() + 1
	m.Step(h.process.loop.now(), h.w.hosts[0].process.loop.machine.Self, &protocol.Decided{Applied: i, Decisions: []protocol.Decision{{Instance: i, Value: value}}})
	ensure.NoError(h.w.t, h.process.Turn())
}

// aFollower returns a server that neither leads nor takes the appends of grow.
func aFollower(servers []*manualHost) *manualHost {
	if servers[2].process.Leads() {
		return servers[1]
	}
	return servers[2]
}

func TestAnIdleListIsCompared(t *testing.T) {
	for name, entries := range map[string][]string{"another value": {"wrong"}, "a missing value": nil, "a further value": {"right", "wrong"}} {
		t.Run(name, func(t *testing.T) {
			w := newManualCluster(t, 1, 3)
			w.quiet = true
			odd := aFollower(w.compared(3, 10))
			w.pass(3 * time.Second)
			w.hosts[0].process.Append(payloads("right"))
			odd.mislead(entries...)
			odd.expectEnd(ErrDiverged)
		})
	}
}

// The catch-up replaces the end of its list, so only the chunk that it has brought along differs.
func TestAServerThatReturnsIsCompared(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	odd := aFollower(w.compared(3, 2*protocol.ChunkEntries-1))
	w.loss = 1
	odd.mislead("wrong", "wrong")
	ensure.NoError(t, odd.process.Stop())
	odd.process = nil
	w.loss = 0
	w.grow(20*protocol.ChunkEntries + 5)
	odd.startAfresh()
	odd.expectEnd(ErrDiverged)
}

func TestAnIdleClusterStopsComparing(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	servers := w.compared(3, 10)
	w.pass(3 * time.Second)
	w.noted = nil
	w.pass(3 * time.Second)
	reports := 0
	for _, data := range w.noted {
		switch _, typ, err := protocol.Peek(7, data); {
		case err != nil, typ == protocol.TypeHeartbeat, typ == protocol.TypeHeartbeatAck:
		case typ == protocol.TypeLinkReport:
			reports++
		default:
			t.Fatalf("an idle server sends %s", typ)
		}
	}
	if rate := reports / (2 * 6 * 3); rate > 15 { // each is noted twice; six directions; three seconds
		t.Errorf("an idle link carries %d reports a second", rate)
	}
	if f := servers[0].process.Compared(); f.Agreed == 0 || f.Differences != 0 {
		t.Errorf("%+v", f)
	}
}
