package listclient

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/server/value"
)

func TestGetFindsWhatIsThere(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, _, c := fakeCluster(t, 1)
		f.list = []string{"5", `"a, b]"`, "-12345678901234567890123"}
		for i, want := range f.from(0) {
			if v, err := c.Get(background(t), uint64(i)); err != nil || v.String() != want {
				t.Errorf("%d is %v, %v", i, v, err)
			}
		}
		if _, err := c.Get(background(t), 3); !errors.Is(err, ErrNotFound) {
			t.Errorf("beyond the end: %v", err)
		}
		if n, err := c.Length(background(t)); n != 3 || err != nil {
			t.Errorf("length %d, %v", n, err)
		}
	})
}

// TestReadsAreLinearizableUnderFaults checks that a value
// can be read by any call as soon as it is appended.
func TestReadsAreLinearizableUnderFaults(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, fakes, c := fakeCluster(t, 3, func(cfg *Config) { cfg.Timeout = 100 * time.Millisecond })
		for i, d := range fakes {
			d.slow = 150 * time.Millisecond
			d.setFault(randomly(rand.New(rand.NewPCG(1, uint64(i))), 6))
		}
		var running sync.WaitGroup
		for i := range 8 {
			running.Go(func() {
				for k := range 40 {
					want := value.Int(int64(1000*i + k))
					p, err := c.Append(background(t), want)
					if err != nil {
						t.Error(err)
						return
					}
					v, err := c.Get(background(t), p.Index)
					n, lengthErr := c.Length(background(t))
					if err != nil || v != want || lengthErr != nil || n <= p.Index {
						t.Errorf("%v at %d of %d, appended was %v (%v, %v)", v, p.Index, n, want, err, lengthErr)
					}
					if e, err := firstOf(c.List(background(t), p.Index)); err != nil || e.Value != want {
						t.Errorf("the list from %d begins with %v, appended was %v (%v)", p.Index, e.Value, want, err)
					}
				}
			})
		}
		running.Wait()
	})
}

// TestAReadIsAnsweredByARequestSentAfterIt checks that a request
// already in flight does not answer a new read, even of the same entry.
func TestAReadIsAnsweredByARequestSentAfterIt(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.ReadPipeline = 1 })
		release := fakes[0].holdOne()
		var running sync.WaitGroup
		get := func() {
			if _, err := c.Length(background(t)); err != nil {
				t.Error(err)
			}
		}
		running.Go(get)
		fakes[0].awaitHeld(1)
		for range 10 {
			running.Go(get)
		}
		c.reads.awaitQueued(t, 10)
		release()
		running.Wait()
		if n := f.count("/v1/list/length"); n != 2 {
			t.Errorf("%d requests, want the first one, and one for the ten others", n)
		}
	})
}

func (r *reader) awaitQueued(t *testing.T, n int) {
	t.Helper()
	ensure.Soon(t, "the calls are queued", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.queue) >= n
	})
}

func TestWhatABrokenAnswerSaidIsForgotten(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, fakes, c := fakeCluster(t, 1)
		fakes[0].script("/v1/list", brokenJSON)
		if v, err := c.Get(background(t), 0); !errors.Is(err, ErrNotFound) {
			t.Errorf("%v, %v", v, err)
		}
	})
}

func TestManyGetsShareRequests(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 1)
		f.fill(3000)
		release := fakes[0].holdOne()
		var running sync.WaitGroup
		running.Go(func() {
			if _, err := c.Length(background(t)); err != nil {
				t.Error(err)
			}
		})
		fakes[0].awaitHeld(1)
		for i := range 4000 {
			running.Go(func() {
				v, err := c.Get(background(t), uint64(i))
				switch {
				case i >= 3000 && !errors.Is(err, ErrNotFound), i < 3000 && (err != nil || v != value.Int(int64(i))):
					t.Errorf("entry %d: %v, %v", i, v, err)
				}
			})
		}
		c.reads.awaitQueued(t, 4000)
		release()
		running.Wait()
		if n, want := f.count("/v1/list"), (4000+maxReads-1)/maxReads; n != want {
			t.Errorf("%d requests for the 4000 entries that were wanted meanwhile, want %d", n, want)
		}
	})
}

func TestAGetThatNobodyWaitsForIsDropped(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.ReadPipeline = 1 })
		fakes[0].kill()
		ctx, cancel := context.WithCancel(context.Background())
		var running sync.WaitGroup
		for range 5 {
			running.Go(func() {
				if _, err := c.Get(ctx, 0); !errors.Is(err, context.Canceled) || !errors.Is(err, ErrNotDone) {
					t.Error(err)
				}
			})
		}
		c.servers.awaitFailures(t, 1)
		cancel()
		running.Wait()
		running.Go(func() {
			if _, err := c.Length(background(t)); err != nil {
				t.Error(err)
			}
		})
		c.servers.awaitFailures(t, 1) // an attempt that began while the callers waited must not find the server
		fakes[0].start(t)
		running.Wait()
		if n := f.count("/v1/list"); n > 0 {
			t.Errorf("%d requests without a caller", n)
		}
	})
}

// awaitFailures returns when n more attempts at the first server have failed.
func (p *servers) awaitFailures(t *testing.T, n int) {
	failures := func() int {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.all[0].fails
	}
	want := failures() + n
	ensure.Soon(t, "attempts have failed", func() bool { return failures() >= want })
}

func collect(t *testing.T, c *Client, from uint64) (got []string) {
	t.Helper()
	next := from
	for e, err := range c.List(background(t), from) {
		must(t, err)
		if e.Index != next {
			t.Fatalf("entry %d instead of %d", e.Index, next)
		}
		next++
		got = append(got, e.Value.String())
	}
	return got
}

func TestListReadsFromAnIndexToTheEnd(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, _, c := fakeCluster(t, 1)
		f.fill(20_000)
		for _, from := range []int{0, 1, 19_999, 20_000, 30_000} {
			got := collect(t, c, uint64(from))
			if want := f.from(from); strings.Join(got, " ") != strings.Join(want, " ") {
				t.Errorf("from %d: %d entries instead of %d", from, len(got), len(want))
			}
		}
	})
}

func TestAListThatBreaksOffContinuesElsewhere(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 3)
		f.fill(5000)
		fakes[0].script("/v1/list", cutAnswer, cutAnswer)
		fakes[1].script("/v1/list", shortAnswer, resetBefore)
		fakes[2].script("/v1/list", unavailable, nonsense, cutAnswer)
		if got := collect(t, c, 10); strings.Join(got, " ") != strings.Join(f.from(10), " ") {
			t.Errorf("%d entries instead of 4990", len(got))
		}
		if n := f.count("/v1/list"); n < 4 {
			t.Errorf("%d requests, it did not break off", n)
		}
	})
}

func TestLeavingAListEndsIt(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, _, c := fakeCluster(t, 1)
		f.fill(100_000)
		n := 0
		for range c.List(background(t), 0) {
			if n++; n == 10 {
				break
			}
		}
		if f.count("/v1/list") != 1 || n != 10 {
			t.Errorf("%d requests, %d entries", f.count("/v1/list"), n)
		}
	})
}

func TestAListGivesUpAndReportsWhy(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.GiveUp = 20 * time.Millisecond })
		fakes[0].kill()
		var errs []error
		for _, err := range c.List(background(t), 0) {
			errs = append(errs, err)
		}
		if len(errs) != 1 || !errors.Is(errs[0], ErrUnavailable) {
			t.Errorf("%v", errs)
		}
	})
}

func TestAWatchFollowsTheListOverAllFailures(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 3)
		f.fill(5)
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		next, last := 3, error(nil)
		for e, err := range c.Watch(ctx, 3) {
			if err != nil {
				last = err
				continue
			}
			if e.Index != uint64(next) || e.Value != value.Int(int64(next)) {
				t.Fatalf("entry %d is %v, want %d", e.Index, e.Value, next)
			}
			if next++; next == 50 {
				cancel()
				continue
			}
			if d := fakes[next%3]; next%5 == 0 && !d.isDown() {
				d.kill()
			} else if d.isDown() {
				d.start(t)
			}
			if next > 4 {
				mustAppendInt(t, f, next)
			}
		}
		if next != 50 || !errors.Is(last, context.Canceled) {
			t.Errorf("ended before %d with %v", next, last)
		}
	})
}

// mustAppendInt appends to the fake's list and wakes watchers.
func mustAppendInt(t *testing.T, f *fake, n int) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.list) == n {
		f.list = append(f.list, fmt.Sprint(n))
		close(f.changed)
		f.changed = make(chan struct{})
	}
}

func TestAWatchFromTheEndBeginsThere(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, _, c := fakeCluster(t, 1)
		f.fill(5)
		appending := make(chan struct{})
		go func() {
			defer close(appending)
			for f.count("/v1/watch") == 0 {
				time.Sleep(time.Millisecond)
			}
			mustAppendInt(t, f, 5)
		}()
		for e, err := range c.Watch(background(t), FromEnd) {
			if err != nil || e.Index != 5 {
				t.Errorf("%v, %v", e, err)
			}
			break
		}
		<-appending
	})
}

func TestASilentWatchIsTakenElsewhere(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, _, c := fakeCluster(t, 2, func(cfg *Config) { cfg.WatchSilence = 300 * time.Millisecond })
		go func() {
			for f.count("/v1/watch") < 3 {
				time.Sleep(time.Millisecond)
			}
			mustAppendInt(t, f, 0)
		}()
		for e, err := range c.Watch(background(t), 0) {
			if err != nil || e.Index != 0 {
				t.Errorf("%v, %v", e, err)
			}
			break
		}
	})
}

func TestAWatchThatWasIdleForLongerThanGiveUpContinues(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const giveUp = 50 * time.Millisecond
		var requests atomic.Int32
		server := StartHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1) > 1 {
				fmt.Fprint(w, "id: 0\ndata: 7\n\n")
				return
			}
			time.Sleep(2 * giveUp)
			fmt.Fprint(w, ": alive\n\n") // and then the server stops
		}))
		c := open(t, []string{server.Listener.Addr().String()}, func(cfg *Config) { cfg.GiveUp = giveUp })
		for e, err := range c.Watch(background(t), 0) {
			if err != nil || e.Value != value.Int(7) {
				t.Errorf("%v, %v", e, err)
			}
			break
		}
	})
}

// To the client, a pause of its own process looks like this silence.
func TestOneLongSilenceDoesNotEndAWatch(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, _, c := fakeCluster(t, 1, func(cfg *Config) {
			cfg.GiveUp = 100 * time.Millisecond
			cfg.WatchSilence = 2 * cfg.GiveUp
		})
		_, err := firstOf(c.Watch(background(t), 0))
		if n := f.count("/v1/watch"); n != 2 || !errors.Is(err, ErrUnavailable) {
			t.Errorf("%d attempts, want 2: %v", n, err)
		}
	})
}

func TestAnIdleWatchEndsWithoutAnOutdatedCause(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, fakes, c := fakeCluster(t, 1)
		fakes[0].script("/v1/watch", unavailable)
		ctx, cancel := context.WithTimeout(background(t), time.Second)
		defer cancel()
		if _, err := firstOf(c.Watch(ctx, 0)); !errors.Is(err, context.DeadlineExceeded) || strings.Contains(err.Error(), "by the fake") {
			t.Error(err)
		}
	})
}

// The fake sends no Paxos-From, like the servers of earlier releases.
func TestALostQueryIsReported(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.GiveUp = 20 * time.Millisecond })
		f.fill(1)
		fakes[0].always("/v1/list", lostQuery)
		if v, err := c.Get(background(t), 0); !strings.Contains(fmt.Sprint(err), "query string") {
			t.Errorf("Get: %v, %v", v, err)
		}
		if e, err := firstOf(c.List(background(t), 1)); !strings.Contains(fmt.Sprint(err), "query string") {
			t.Errorf("List: %v, %v", e, err)
		}
	})
}

func firstOf(entries iter.Seq2[Entry, error]) (Entry, error) {
	for e, err := range entries {
		return e, err
	}
	return Entry{}, errors.New("no entry")
}

func TestLocalReadsSayHowStaleTheyAre(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 2)
		f.fill(5)
		f.stale = 70 * time.Millisecond
		want := Freshness{Applied: 7, Stale: 70 * time.Millisecond}
		l := c.Local(fakes[1].address)
		if e, fresh, err := l.Get(background(t), 4); err != nil || fresh != want || e.Value != value.Int(4) || e.Index != 4 {
			t.Errorf("%v, %v, %v", e, fresh, err)
		}
		if n, fresh, err := l.Length(background(t)); err != nil || fresh != want || n != 5 {
			t.Errorf("%v, %v, %v", n, fresh, err)
		}
		var fresh Freshness
		n := 0
		for _, err := range l.List(background(t), 2, &fresh) {
			if n++; err != nil || fresh != want {
				t.Errorf("%v, %v", fresh, err)
			}
		}
		if n != 3 {
			t.Errorf("%d entries", n)
		}
		if c.Local(fakes[1].address) != l {
			t.Error("each call of Local makes another one")
		}
		if _, _, err := c.Local("elsewhere:1").Get(background(t), 0); !errors.Is(err, ErrBadRequest) {
			t.Errorf("%v", err)
		}
	})
}
