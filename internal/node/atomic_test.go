// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/protocol"
)

func TestABatchIsWholeWheneverItsLeaderDies(t *testing.T) {
	batch := numbered(strings.Repeat("v", 500), 14) // two in an instance
	halfway := 0
	for decided := range protocol.Instance(8) {
		w := newManualCluster(t, uint64(decided), 3)
		for id := range protocol.NodeID(3) {
			h := w.host(protocol.RoleServer, id+1)
			h.tune = func(o *Options, _ *Env) { o.Budgets.Window = 2 << 10 } // or one sync decides all parts
			h.start()
		}
		w.appendAll(numbered("before", 30))
		leader, _ := leaders(w.hosts)
		others := slices.DeleteFunc(slices.Clone(w.hosts), func(h *manualHost) bool { return h == leader })
		at, rival := others[0].process, others[1].process
		must(t, w.await(at.AppendAtomic(Atomic{}, payloads("first", "batch"))))
		opened := at.OpenSession(protocol.Nonce{7})
		must(t, w.await(opened))
		before, from := at.List().Length(), at.List().Applied()
		a := Atomic{Session: opened.Session(), First: 1}
		call := at.AppendAtomic(a, payloads(batch...))
		w.until("some parts are applied", func() bool { return at.List().Applied() >= from+decided || call.Done() })
		if decided > 0 && at.List().Length() == before {
			halfway++
		}
		leader.crash()
		other := rival.Append(payloads("rival"))
		w.until("both appends are answered", func() bool {
			if n := at.List().Length() - before; n > 1 && n < uint64(len(batch)) {
				t.Fatalf("the list ends after %d of the batch's values", n)
			}
			return call.Done() && other.Done()
		})
		must(t, errors.Join(call.Err(), other.Err()))

		retry := leader.start().process.AppendAtomic(a, payloads(batch...))
		must(t, w.await(retry))
		first, all := int(retry.Placed()[0].Index), leader.caughtUp()
		if first != int(call.Placed()[0].Index) || len(all) != int(before)+len(batch)+1 || !slices.Equal(all[first:first+len(batch)], batch) {
			t.Errorf("after %d parts: the batch is at %d and %d, in a list of %d", decided, call.Placed()[0].Index, first, len(all))
		}
	}
	if halfway == 0 {
		t.Error("no leader has died halfway")
	}
}

func TestAFailedConditionIsStillTheAnswerAfterATrimAndARestartOfAll(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, others := w.led(3)
	opened := leader.process.OpenSession(protocol.Nonce{7})
	must(t, w.await(opened))
	length := leader.process.List().Length()
	a := Atomic{Session: opened.Session(), First: 1, IfLength: new(length + 1)}
	wantFailure := func(h *manualHost) {
		t.Helper()
		err := w.await(h.process.AppendAtomic(a, payloads("a", "b")))
		if failed, ok := errors.AsType[*ConditionError](err); !ok || failed.Length != length {
			t.Fatalf("%v, want a failed condition at length %d", err, length)
		}
	}
	wantFailure(leader)
	must(t, w.await(leader.process.Append(payloads("the length is right now"))))
	must(t, w.await(leader.process.TrimList(length+1)))
	w.pass(time.Second)
	for _, h := range w.hosts {
		h.crash()
	}
	for _, h := range others {
		h.start()
	}
	wantFailure(others[0])
}

func TestAConditionCostsNoRoundTripAndNoSync(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, others := w.led(3)
	must(t, w.await(leader.process.AppendAtomic(Atomic{}, payloads("first", "batch"))))
	w.pass(time.Second)
	w.far, w.sync = 10*time.Millisecond, 10*time.Millisecond
	took := func(begin func() *Call) time.Duration {
		w.pass(time.Second)
		began := w.now
		must(t, w.await(begin()))
		return w.now.Sub(began)
	}
	for _, p := range []*Process{leader.process, others[0].process} {
		plain := took(func() *Call { return p.Append(payloads("a", "b")) })
		conditional := took(func() *Call { return p.AppendAtomic(Atomic{IfLength: new(p.List().Length())}, payloads("a", "b")) })
		if conditional >= plain+w.far/2 { // in simulated time
			t.Errorf("a conditional append takes %v, a plain one %v", conditional, plain)
		}
	}
}

func TestAnAppendThatLosesANumberToAFailedConditionHasAnUnknownOutcome(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, _ := w.led(3)
	p := leader.process
	must(t, w.await(p.AppendAtomic(Atomic{}, payloads("first", "batch"))))
	opened := p.OpenSession(protocol.Nonce{7})
	must(t, w.await(opened))
	p.AppendAtomic(Atomic{Session: opened.Session(), First: 1, IfLength: new(uint64(0))}, payloads("c"))
	err := w.await(p.AppendIn(opened.Session(), 1, payloads("a", "b")))
	_, failed := errors.AsType[*ConditionError](err)
	if all := leader.caughtUp(); failed || !errors.Is(err, ErrUnknown) || !slices.Contains(all, "b") {
		t.Errorf("%v, and the list is %q; want an unknown outcome, and b", err, all)
	}
}
