package node

import (
	"sync/atomic"
	"testing"
	"time"

	"paxos/protocol"
)

// looped is an event loop that answers a probe only when turn is called.
type looped struct {
	probe   Probe
	turns   chan struct{}
	applied uint64
	aside   atomic.Int64
}

func newLooped() *looped {
	l := &looped{turns: make(chan struct{}, 100), probe: Probe{timeout: testTimeout}}
	l.probe.attach(func() { l.turns <- struct{}{} }, func(f *Figures) { f.FreeBytes = l.aside.Add(1) }, Figures{})
	return l
}

// turn runs one turn of the loop after it is woken.
func (l *looped) turn() {
	<-l.turns
	l.applied++
	if l.probe.wanted() {
		l.probe.report(Figures{Status: Status{Length: l.applied}})
	}
}

func TestAProbeReportsWhatTheLoopHasNow(t *testing.T) {
	l := newLooped()
	go func() {
		for range 3 {
			l.turn()
		}
	}()
	for n := uint64(1); n <= 3; n++ {
		if f, known := l.probe.Figures(); !known || f.Length != n || f.Unanswered != 0 || f.FreeBytes != int64(n) {
			t.Errorf("look %d: %v, %+v", n, known, f)
		}
	}
	if l.probe.wanted() {
		t.Error("the probe still wants figures")
	}
}

func TestBeforeTheStartNothingIsKnown(t *testing.T) {
	if _, known := new(Probe).Figures(); known {
		t.Error("figures of no process")
	}
	var nobody *Probe
	if nobody.wanted() {
		t.Error("a nil probe wants figures")
	}
	nobody.detach()
}

// A loop that hangs, for example because of its disk, must still be observable.
func TestALoopThatHangsIsNoticed(t *testing.T) {
	l := newLooped()
	l.probe.timeout = 20 * time.Millisecond
	f, known := l.probe.Figures()
	if !known || f.Unanswered < l.probe.timeout || f.FreeBytes != 1 {
		t.Fatalf("%v, %+v; the loop did not answer", known, f)
	}
	l.turn() // a late answer, which the next call uses
	l.probe.timeout = testTimeout
	done := make(chan struct{})
	go func() { defer close(done); l.turn() }()
	if f, _ := l.probe.Figures(); f.Unanswered != 0 || f.Length != 2 || f.FreeBytes != 2 {
		t.Errorf("after the loop resumed: %+v", f)
	}
	<-done
}

func TestAProcessThatHasEndedIsAskedNoMore(t *testing.T) {
	l := newLooped()
	l.probe.detach()
	began := time.Now()
	f, known := l.probe.Figures()
	if !known || f.Unanswered != 0 {
		t.Errorf("%v, %+v, after %v", known, f, time.Since(began))
	}
}

func TestAClientReportsOnItsValues(t *testing.T) {
	c := newTestCluster(t, 3)
	c.startAll(3, 1, 0)
	values := numbered("value", 300)
	probe := new(Probe)
	c.probe = probe
	c.submit(1, values)
	f, known := probe.Figures() // the last figures of a process that has stopped
	if !known || f.Role != protocol.RoleClient || f.Client == nil || f.Proposer != nil || f.Learner != nil {
		t.Fatalf("%v: %+v", known, f)
	}
	if f.Histograms.Acks.Count == 0 || f.Histograms.Acks.Sum == 0 || f.Network.SentDatagrams == 0 {
		t.Errorf("%+v, %+v", f.Histograms.Acks, f.Network)
	}
}
