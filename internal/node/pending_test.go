package node

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
)

// startPlacing starts a single server. The channel receives the proposals that have an index.
func startPlacing(t *testing.T) (*Server, <-chan *Proposal) {
	placed := make(chan *Proposal, 100)
	c := newTestCluster(t, 1)
	c.tune = func(o *Options) {
		o.Placed = func(proposals []*Proposal) {
			for _, p := range proposals {
				placed <- p
			}
		}
	}
	return c.startServer(1), placed
}

// When the disk fails, the reader of Views may be blocked in a machine permanently.
func TestWhoWaitsForAReaderSeesTheServersEnd(t *testing.T) {
	s, placed := startPlacing(t)
	answered, waits := s.Begin([]byte("answered")), s.Begin([]byte("waits"))
	(<-placed).Finish("a")
	late := <-placed
	told := make(chan error, 1)
	go func() {
		_, err := waits.Wait(longContext(t))
		told <- err
	}()
	s.Fail(errors.New("a disk"))
	<-s.Failed()
	if err := <-told; !errors.Is(err, ErrUnknown) || !errors.Is(err, ErrStopped) {
		t.Errorf("command in the list without a result: %v", err)
	}
	late.Finish("nobody waits")
	if result, err := answered.Wait(longContext(t)); result != "a" || err != nil {
		t.Errorf("command answered earlier: %v, %v", result, err)
	}
	if result, err := s.Begin([]byte("too late")).Wait(longContext(t)); !errors.Is(err, ErrStopped) || errors.Is(err, ErrUnknown) {
		t.Errorf("begun after the failure: %v, %v", result, err)
	}
}

// panics returns the value that f panics with, or nil.
func panics(f func()) (with any) {
	defer func() { with = recover() }()
	f()
	return nil
}

// A second Wait would take the result of another caller's command.
func TestTheSecondOfTwoWaitsPanics(t *testing.T) {
	c := newTestCluster(t, 1)
	s := c.startServer(1)
	w := s.Begin([]byte("a"))
	var refused atomic.Int32
	done := make(chan struct{})
	for range 2 { // concurrently
		go func() {
			defer func() { done <- struct{}{} }()
			if with := panics(func() {
				if _, err := w.Wait(longContext(t)); err != nil {
					t.Error(err)
				}
			}); with != nil {
				refused.Add(1)
			}
		}()
	}
	<-done
	<-done
	if n := refused.Load(); n != 1 {
		t.Errorf("%d of two Waits have panicked, want one", n)
	}
	b := s.Begin([]byte("b"))
	if with := panics(func() { _, _ = w.Wait(longContext(t)) }); with == nil || !strings.Contains(with.(string), "twice") {
		t.Errorf("second Wait: %v", with)
	}
	if index, err := b.Wait(longContext(t)); index != uint64(1) || err != nil {
		t.Errorf("the command of another caller: %v, %v", index, err)
	}
}

func TestWaitForNothingPanicsWithWords(t *testing.T) {
	with, _ := panics(func() { _, _ = Pending{}.Wait(t.Context()) }).(string)
	if !strings.Contains(with, "Begin") {
		t.Errorf("panicked with %q, want a mention of Begin", with)
	}
}
