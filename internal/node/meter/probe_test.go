package meter

import (
	"sync/atomic"
	"testing"
	"time"
)

// looped is an event loop that answers a probe only when turn is called.
type looped struct {
	probe   Probe
	turns   chan struct{}
	applied uint64
	aside   atomic.Int64
}

func newLooped() *looped {
	l := &looped{turns: make(chan struct{}, 100), probe: Probe{timeout: time.Minute}}
	l.probe.Attach(func() { l.turns <- struct{}{} }, func(f *Figures) { f.FreeBytes = l.aside.Add(1) }, Figures{})
	return l
}

// turn runs one turn of the loop after it is woken.
func (l *looped) turn() {
	<-l.turns
	l.applied++
	if l.probe.Wanted() {
		l.probe.Report(Figures{Status: Status{Length: l.applied}})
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
	if l.probe.Wanted() {
		t.Error("the probe still wants figures")
	}
}

func TestBeforeTheStartNothingIsKnown(t *testing.T) {
	if _, known := new(Probe).Figures(); known {
		t.Error("figures of no process")
	}
	var nobody *Probe
	if nobody.Wanted() {
		t.Error("a nil probe wants figures")
	}
	nobody.Detach()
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
	l.probe.timeout = time.Minute
	done := make(chan struct{})
	go func() { defer close(done); l.turn() }()
	if f, _ := l.probe.Figures(); f.Unanswered != 0 || f.Length != 2 || f.FreeBytes != 2 {
		t.Errorf("after the loop resumed: %+v", f)
	}
	<-done
}

func TestAProcessThatHasEndedIsAskedNoMore(t *testing.T) {
	l := newLooped()
	l.probe.Detach()
	began := time.Now()
	f, known := l.probe.Figures()
	if !known || f.Unanswered != 0 {
		t.Errorf("%v, %+v, after %v", known, f, time.Since(began))
	}
}
