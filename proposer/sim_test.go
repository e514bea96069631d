package proposer

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/testutil/size"
	"paxos/protocol"
)

// replay applies the decided values, in order, to a new list.
func (w *world) replay() *listModel {
	l := newListModel()
	for i := protocol.Instance(1); i <= w.decidedThrough(); i++ {
		l.apply(w.chosen[i])
	}
	return l
}

// checkExactlyOnce checks that every command of every client was applied once, in order.
func (w *world) checkExactlyOnce() {
	l := w.replay()
	total := 0
	for _, c := range w.clients {
		total += c.total
	}
	if len(l.log) != total {
		w.t.Fatalf("%d commands applied, %d were sent", len(l.log), total)
	}
	next := make(map[string]int)
	for _, line := range l.log {
		session, rest, _ := strings.Cut(line, "/")
		if want := fmt.Sprintf("%d=%d", next[session]+1, next[session]); rest != want {
			w.t.Fatalf("session %s applied %s, want %s", session, rest, want)
		}
		next[session]++
	}
}

func (w *world) allDone() bool {
	return !slices.ContainsFunc(w.clients, func(c *clientNode) bool { return !c.done() })
}

func (w *world) logAll() {
	w.t.Helper()
	for _, n := range w.proposers {
		if n.p != nil {
			w.t.Logf("proposer %d: %v applied %d %+v", n.id, n.p.state, n.applied, n.p.Stats())
		}
	}
}

func (w *world) mustFinish(most time.Duration) {
	w.t.Helper()
	if !w.run(most, w.allDone) {
		w.logAll()
		w.t.Fatalf("not all acknowledged after %v: decided %d, leaders %v", most, w.decidedThrough(), w.leaders())
	}
	w.checkExactlyOnce()
	w.mustTellAll(most)
}

// mustTellAll checks that every running acceptor eventually knows all decisions.
func (w *world) mustTellAll(most time.Duration) {
	w.t.Helper()
	told := func() bool {
		return !slices.ContainsFunc(w.acceptors, func(a *acceptorNode) bool { return !a.down && a.applied < w.decidedThrough() })
	}
	if w.run(most, told) {
		return
	}
	for _, a := range w.acceptors {
		w.t.Logf("acceptor %d: applied %d, trim point %d", a.id, a.applied, a.trim)
	}
	w.t.Fatalf("the acceptors do not learn that all instances up to %d are decided: leaders %v", w.decidedThrough(), w.leaders())
}

func TestWorldWithoutFaultsFinishesFast(t *testing.T) {
	w := newWorld(t, 1, 3, 2)
	w.addClient(2000, 256)
	w.addClient(2000, 256)
	w.mustFinish(150 * time.Millisecond)
	if w.marked == 0 {
		t.Fatal("no mark was ever sent")
	}
}

func TestSingleAcceptorSingleProposer(t *testing.T) {
	w := newWorld(t, 1, 1, 1)
	w.addClient(500, 64)
	w.mustFinish(150 * time.Millisecond)
}

func TestWorldUnderLossFinishes(t *testing.T) {
	for seed := range uint64(8) {
		for _, loss := range []float64{0.1, 0.3, 0.5} {
			w := newWorld(t, seed, 3, 2)
			w.loss, w.dup = loss, 0.1
			w.addClient(1000, 256)
			w.addClient(1000, 256)
			w.mustFinish(20 * time.Second)
			t.Logf("seed %d loss %.1f: %v, sent %v", seed, loss, time.Duration(w.now), w.sent)
		}
	}
}

// trimSome makes one acceptor discard some of the votes that it knows to be decided (rule 7).
func (w *world) trimSome() {
	a := w.acceptors[w.rng.IntN(len(w.acceptors))]
	a.trimTo(protocol.Instance(w.rng.Uint64N(uint64(a.applied) + 1)))
}

// TestDeposedLeaderMarksNothingUntrue disconnects a leader whose values in flight no other process
// has received. Others take over. When the leader is connected again, it first learns what was
// decided meanwhile, without the ballots, and sends a heartbeat before any acceptor can refuse it.
// At the small size, it does so with every fifth seed.
func TestDeposedLeaderMarksNothingUntrue(t *testing.T) {
	stale := 0
	for seed := uint64(0); seed < 25; seed += uint64(size.Stride(5)) {
		w := newWorld(t, seed, 3, 3)
		w.loss = 0.1
		c := w.addClient(6000, 64)
		for cut := range 4 {
			w.run(10*time.Second, func() bool { return int(c.c.Acked()) > 1000*(cut+1) })
			n := w.proposers[max(len(w.leaders()), 1)-1]
			if len(w.leaders()) > 0 {
				n = w.proposers[w.leaders()[0]-1]
			}
			n.cut = true
			before := w.decidedThrough()
			w.run(2*time.Second, func() bool { return w.decidedThrough() > before+3 })
			n.cut = false
			if n.p.Leading() && n.p.lead.next > n.p.lead.first {
				stale++
				n.learn(min(n.p.lead.next-1, w.decidedThrough()))
			}
			var out protocol.Output
			n.p.Tick(max(w.now, n.p.lead.heartbeatAt), &out)
			n.carryOut(&out)
		}
		w.mustFinish(20 * time.Second)
	}
	if stale == 0 {
		t.Fatal("no leader was ever deposed without noticing: the test proves nothing")
	}
	t.Logf("%d deposed leaders were connected again before they noticed", stale)
}

func TestMinorityDecidesNothingAndRecovers(t *testing.T) {
	w := newWorld(t, 3, 3, 2)
	w.acceptors[0].down, w.acceptors[1].down = true, true
	w.addClient(100, 16)
	if w.run(3*time.Second, func() bool { return len(w.chosen) > 0 }) {
		t.Fatal("one acceptor of three decided something")
	}
	w.acceptors[0].down = false
	w.mustFinish(2 * time.Second)
}
