package listclient

import (
	"errors"
	"strings"
	"sync"
	"testing"

	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/server/value"
)

// awaitInFlight waits until n batches are in flight. It returns how many commands they span.
func (a *appender) awaitInFlight(t *testing.T, n int) (span uint64) {
	t.Helper()
	ensure.Soon(t, "the batches are in flight", func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		if len(a.inFlight) > 0 {
			span = a.next - a.inFlight[0].first
		}
		return len(a.inFlight) >= n
	})
	return span
}

// collector collects the results of Go.
type collector struct {
	sync.WaitGroup
	mu   sync.Mutex
	errs []error
}

func (k *collector) send(t *testing.T, c *Client, n int) {
	k.Add(1)
	c.Go(background(t), value.Int(int64(n)), func(_ Position, err error) {
		k.mu.Lock()
		k.errs = append(k.errs, err)
		k.mu.Unlock()
		k.Done()
	})
}

func TestARefusalDoesNotTouchAnEarlierBatchThatIsInFlight(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.Pipeline = 2 })
		fakes[0].script("/v1/list", lateAnswer, noSpace)
		var first, second collector
		first.send(t, c, 1)
		ensure.Soon(t, "the first value is appended", func() bool { return len(f.from(0)) > 0 })
		second.send(t, c, 2)
		first.Wait()
		second.Wait()
		if first.errs[0] != nil || !errors.Is(second.errs[0], ErrNoSpace) || !errors.Is(second.errs[0], ErrNotDone) {
			t.Errorf("%v; %v", first.errs, second.errs)
		}
		mustAppend(t, c, value.Int(3))
		if got := strings.Join(f.from(0), " "); got != "1 3" {
			t.Errorf("the list is %s", got)
		}
	})
}

func TestBatchesBehindARefusalAreSentAgainInOrder(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.Pipeline = 4 })
		var first sync.Once
		arrived := make(chan struct{})
		fakes[0].setFault(func(path string) (what fault) {
			if path == "/v1/list" {
				first.Do(func() { what = lateNoSpace; close(arrived) })
			}
			return what
		})
		var refused, others collector
		refused.send(t, c, 1)
		<-arrived // others could overtake it on their own connections
		for i := range 3 {
			others.send(t, c, 2+i)
		}
		refused.Wait()
		others.Wait()
		if !errors.Is(refused.errs[0], ErrNoSpace) || errors.Join(others.errs...) != nil {
			t.Errorf("%v; %v", refused.errs, others.errs)
		}
		if got := strings.Join(f.from(0), " "); got != "2 3 4" {
			t.Errorf("the list is %s", got)
		}
	})
}

// TestRestartQueuesBatchesInOrder ensures that there
// are several batches, which the previous test cannot.
func TestRestartQueuesBatchesInOrder(t *testing.T) {
	c := open(t, []string{"127.0.0.1:1"})
	a := c.appends
	var all []*batch
	for i := range 4 {
		b := &batch{}
		for k := range 3 {
			g := newGroup(1)
			g.sent = true
			b.commands = append(b.commands, command{value: value.Int(int64(10*i + k)), group: g})
		}
		all = append(all, b)
	}
	a.inFlight, a.session = all, 1
	a.restart(all[0], false)
	var got []string
	for a.queue.len() > 0 {
		got = append(got, a.queue.pop().value.String())
	}
	if s := strings.Join(got, " "); s != "10 11 12 20 21 22 30 31 32" || a.session != 0 {
		t.Errorf("queued are %s", s)
	}
}

func TestTheWindowIsKept(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.Pipeline = 4 })
		mustAppend(t, c, value.Int(0))
		release := fakes[0].holdOne()
		var k collector
		k.send(t, c, 1)
		c.appends.awaitInFlight(t, 1)
		var running sync.WaitGroup
		running.Go(func() {
			if _, err := c.AppendAll(background(t), ints(2, 5000)); err != nil {
				t.Error(err)
			}
		})
		c.appends.awaitQueued(t, 1500) // more than fit into the window
		fakes[0].awaitHeld(2)
		if span := c.appends.awaitInFlight(t, 2); span > 1024 {
			t.Errorf("%d commands are in flight", span)
		}
		release()
		running.Wait()
		k.Wait()
	})
}

func TestTheRestOfACallDoesNotOvertakeWhatWasLost(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, _, c := fakeCluster(t, 1)
		mustAppend(t, c, value.Int(0))
		f.expire()
		if places, err := c.AppendAll(background(t), ints(10, 5000)); !errors.Is(err, ErrUnknown) || len(places) > 0 {
			t.Errorf("%d places, %v", len(places), err)
		}
		mustAppend(t, c, value.Int(1))
		if got := strings.Join(f.from(0), " "); got != "0 1" {
			t.Errorf("the list is %.100s", got)
		}
	})
}
