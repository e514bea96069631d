package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"paxos/protocol"
)

// outcome is the result of Propose for a payload.
type outcome struct {
	payload string
	index   any // set by hurried
	err     error
}

// propose proposes each payload in its own goroutine and sends the outcomes to the channel.
func propose(ctx func() context.Context, s *Server, payloads ...string) <-chan outcome {
	told := make(chan outcome, len(payloads))
	for _, p := range payloads {
		go func() {
			index, err := s.Propose(ctx(), []byte(p))
			told <- outcome{p, index, err}
		}()
	}
	return told
}

// hurried finishes proposals with their index, some
// immediately and some later, and fails the others.
func hurried(readers *sync.WaitGroup) func([]*Proposal) {
	return func(proposals []*Proposal) {
		for _, p := range proposals {
			switch p.Index() % 4 {
			case 0:
				p.Fail(fmt.Errorf("%w: by the reader", ErrUnknown))
			case 1:
				p.Finish(p.Index())
			default:
				readers.Go(func() { p.Finish(p.Index()) })
			}
		}
	}
}

// Results, expired contexts and the server's end occur in any order.
// Each caller gets exactly one result, its own, although Proposals
// are reused. A command reported as not done is not in the list.
func TestEveryProposalGetsItsOwnAnswerOnce(t *testing.T) {
	for round := range 2 {
		c := newTestCluster(t, 1)
		var readers sync.WaitGroup
		c.tune = func(o *Options) { o.Placed = hurried(&readers) }
		s := c.startServer(1)
		if _, err := s.Propose(longContext(t), []byte("first")); err != nil && !errors.Is(err, ErrUnknown) {
			t.Fatal(err)
		}
		const callers, each = 32, 60
		told := make(chan outcome, callers*each)
		var all sync.WaitGroup
		for caller := range callers {
			all.Go(func() {
				rng := rand.New(rand.NewPCG(uint64(round), uint64(caller)))
				for n := range each {
					payload := fmt.Sprintf("%d.%d", caller, n)
					ctx, cancel := context.WithTimeout(longContext(t), []time.Duration{0, time.Duration(rng.IntN(2000)) * time.Microsecond, time.Hour}[rng.IntN(3)])
					index, err := s.Propose(ctx, []byte(payload))
					cancel()
					told <- outcome{payload, index, err}
					if n == each/2 && caller == 0 {
						go s.cancel() // as Stop does
					}
				}
			})
		}
		all.Wait()
		close(told)
		must(t, s.Stop())
		readers.Wait()
		c.judge(told)
	}
}

// judge restarts the only server of a cluster and compares its list with the outcomes.
func (c *testCluster) judge(told <-chan outcome) {
	c.t.Helper()
	c.tune = func(o *Options) { o.Init = false }
	s := c.startServer(1)
	if err := s.Barrier(longContext(c.t)); err != nil {
		c.t.Fatal(err)
	}
	entries := entriesOf(c.t, s)
	times := map[string]int{}
	for _, e := range entries {
		times[e]++
	}
	for o := range told {
		switch n := times[o.payload]; {
		case o.err == nil && (n != 1 || entries[o.index.(uint64)] != o.payload):
			c.t.Errorf("%s has result %v, but is in the list %d times", o.payload, o.index, n)
		case o.err != nil && !errors.Is(o.err, ErrUnknown) && n > 0, n > 1:
			c.t.Errorf("%s is in the list %d times: %v", o.payload, n, o.err)
		}
	}
}

// A server that stops fails every pending proposal: those that wait for a majority,
// those that wait for space in the window, and those that the loop has not processed.
func TestTheEndAnswersEveryProposal(t *testing.T) {
	c := newTestCluster(t, 3)
	c.tune = func(o *Options) {
		o.Placed = func([]*Proposal) { t.Error("a proposal was placed without a majority") }
		o.Budgets.Frontend = 64 << 10
	}
	s := c.startServer(1)
	ctx := func() context.Context { return longContext(t) }
	large := make([]string, 100) // more than the window
	for i := range large {
		large[i] = fmt.Sprintf("%01500d", i)
	}
	under := propose(ctx, s, large...)
	for s.Status().Waiting < len(large) {
		time.Sleep(time.Millisecond)
	}
	hold, held := make(chan struct{}), make(chan struct{})
	s.calls.mailbox.do(func(now protocol.Time) { close(held); <-hold })
	<-held
	unseen := propose(ctx, s, numbered("unseen", 20)...)
	for waiting := 0; waiting < 20; {
		s.calls.mailbox.mu.Lock()
		waiting = len(s.calls.mailbox.requests)
		s.calls.mailbox.mu.Unlock()
		time.Sleep(time.Millisecond)
	}
	s.cancel()
	close(hold)
	must(t, s.Stop())
	unknown := 0
	for range large {
		o := <-under
		if !errors.Is(o.err, ErrStopped) {
			t.Errorf("in flight at Stop: %v", o.err)
		}
		if errors.Is(o.err, ErrUnknown) {
			unknown++
		}
	}
	if unknown == 0 || unknown == len(large) {
		t.Errorf("of %d proposals, %d have an unknown outcome; want only those in the window", len(large), unknown)
	}
	for range 20 {
		if o := <-unseen; !errors.Is(o.err, ErrStopped) || errors.Is(o.err, ErrUnknown) {
			t.Errorf("%s was never sent: %v", o.payload, o.err)
		}
	}
	if _, err := s.Propose(longContext(t), []byte("late")); !errors.Is(err, ErrStopped) || errors.Is(err, ErrUnknown) {
		t.Errorf("after Stop: %v", err)
	}
}

// A reader of Views finds what Placed recorded about an entry, because Placed is called first.
func TestAPlaceIsReportedBeforeTheEntryCanBeSeen(t *testing.T) {
	c := newTestCluster(t, 3)
	var servers []*Server
	c.tune = func(o *Options) {
		id := o.Self.ID
		o.Placed = func(proposals []*Proposal) {
			for _, p := range proposals {
				p.Finish([]uint64{p.Index(), servers[id-1].View().Length()})
			}
		}
	}
	servers = c.startServers()
	for n := range uint64(50) {
		told, err := servers[n%3].Propose(longContext(t), []byte("x"))
		must(t, err)
		if at := told.([]uint64); at[0] != n || at[1] > n {
			t.Errorf("index %d, want %d; the list already had %d entries when Placed was called", at[0], n, at[1])
		}
	}
	ctx, cancel := context.WithCancel(longContext(t))
	cancel()
	_, err := servers[0].Propose(ctx, make([]byte, 1<<20))
	if !errors.Is(err, context.Canceled) && !errors.Is(err, ErrTooLong) {
		t.Errorf("a command that is too long: %v", err)
	}
}
