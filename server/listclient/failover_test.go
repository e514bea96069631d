package listclient

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/sys/system"
	"paxos/server/value"
)

func TestADeadServerIsPassedOver(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 3)
		fakes[0].kill()
		for i := range 20 {
			mustAppend(t, c, value.Int(int64(i)))
		}
		if f.count("/v1/list") != 20 {
			t.Errorf("%d requests for 20 values", f.count("/v1/list"))
		}
	})
}

func TestAServerThatDiesIsReplacedAndValuesStandOnce(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 2)
		mustAppend(t, c, value.Int(0))
		for i := range 10 {
			fakes[i%2].kill()
			mustAppend(t, c, value.Int(int64(i+1)))
			fakes[i%2].start(t)
		}
		if n := len(f.from(0)); n != 11 {
			t.Errorf("%d values instead of 11", n)
		}
	})
}

// If no server can be reached, the error must give
// that reason, and not only the end of the context.
func TestACallThatEndsReportsWhyItTookSoLong(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, fakes, c := fakeCluster(t, 2)
		for _, d := range fakes {
			d.kill()
		}
		for what, call := range map[string]func(context.Context) error{
			"members": func(ctx context.Context) error { _, err := c.Members(ctx); return err },
			"list": func(ctx context.Context) (err error) {
				for _, err = range c.List(ctx, 0) {
				}
				return err
			},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			err := call(ctx)
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "connect: ") {
				t.Errorf("%s: %v", what, err)
			}
		}
	})
}

func TestTheClientStaysWithTheServerThatWorks(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, fakes, c := fakeCluster(t, 3)
		var asked [3]atomic.Int32
		for i, d := range fakes {
			d.setFault(func(path string) fault {
				if path == "/v1/status" {
					return none
				}
				asked[i].Add(1)
				if i == 0 {
					return timeoutBefore
				}
				return none
			})
		}
		for i := range 20 {
			mustAppend(t, c, value.Int(int64(i)))
		}
		if asked[0].Load() > 1 || asked[2].Load() > 0 {
			t.Errorf("requests by server: %d, %d, %d", asked[0].Load(), asked[1].Load(), asked[2].Load())
		}
	})
}

func TestTheLeaderIsPreferred(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 3)
		f.leader = fakes[2].address
		var leading atomic.Int32
		fakes[2].setFault(func(path string) fault {
			if path == "/v1/list" {
				leading.Add(1)
			}
			return none
		})
		mustAppend(t, c, value.Int(1)) // opens the session, after which the client asks for the leader
		time.Sleep(time.Second)
		mustAppend(t, c, value.Int(2))
		if n := leading.Load(); n != 1 {
			t.Errorf("the leader got %d appends, want the second one", n)
		}
		fakes[2].kill()
		mustAppend(t, c, value.Int(0)) // a leader that does not respond is avoided
	})
}

// TestAnAnswerThatComesTooLateIsNotTakenForTheNext
// covers the first bug that the property test found.
func TestAnAnswerThatComesTooLateIsNotTakenForTheNext(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.Timeout, cfg.Pipeline = 300*time.Millisecond, 1 })
		mustAppend(t, c, value.Int(0))
		fakes[0].slow = 400 * time.Millisecond
		fakes[0].script("/v1/list", slow)
		for i := 1; i < 5; i++ {
			if p := mustAppend(t, c, value.Int(int64(i))); p.Index != uint64(i) {
				t.Errorf("value %d was reported at %d", i, p.Index)
			}
		}
	})
}

func TestAnExpiredSessionIsUnknownForThoseInFlightAndReplaced(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, _, c := fakeCluster(t, 1)
		mustAppend(t, c, value.Int(1))
		f.expire()
		if _, err := c.Append(background(t), value.Int(2)); !errors.Is(err, ErrUnknown) || !errors.Is(err, ErrExpired) {
			t.Errorf("%v", err)
		}
		if p := mustAppend(t, c, value.Int(3)); p.Index != 1 {
			t.Errorf("at %d", p.Index)
		}
		if n := f.count("/v1/sessions"); n != 2 {
			t.Errorf("%d sessions", n)
		}
	})
}

func TestAnExpiredSessionOfWhichNothingWasDoneIsReplacedUnseen(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, fakes, c := fakeCluster(t, 1)
		mustAppend(t, c, value.Int(1))
		fakes[0].script("/v1/list", expiredNotDone)
		if p := mustAppend(t, c, value.Int(2)); p.Index != 1 {
			t.Errorf("at %d", p.Index)
		}
	})
}

func TestACallThatEndsReportsWhetherItWasSent(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.Pipeline = 1 })
		mustAppend(t, c, value.Int(0))
		release := fakes[0].holdOne()

		ctx, cancel := context.WithCancel(context.Background())
		var sent, queued error
		var running sync.WaitGroup
		running.Go(func() { _, sent = c.Append(ctx, value.Int(1)) })
		fakes[0].awaitHeld(1) // it is in flight, and fills the pipeline
		running.Go(func() { _, queued = c.Append(ctx, value.Int(2)) })
		c.appends.awaitQueued(t, 1)
		cancel()
		running.Wait()
		release()
		if !errors.Is(sent, ErrUnknown) || !errors.Is(sent, context.Canceled) {
			t.Errorf("sent: %v", sent)
		}
		if !errors.Is(queued, ErrNotDone) || !errors.Is(queued, context.Canceled) {
			t.Errorf("queued: %v", queued)
		}
		if p := mustAppend(t, c, value.Int(3)); p.Index != 2 {
			t.Errorf("at %d: want the sent value in the list, but not the queued one", p.Index)
		}
		if n := f.count("/v1/sessions"); n != 1 {
			t.Errorf("%d sessions: the numbers have a gap", n)
		}
	})
}

// awaitQueued waits until n commands are queued.
func (a *appender) awaitQueued(t *testing.T, n int) {
	t.Helper()
	ensure.Soon(t, "the calls are queued", func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		return a.queue.len() >= n
	})
}

func TestGivingUpReportsTheOutcome(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.GiveUp = 50 * time.Millisecond })
		mustAppend(t, c, value.Int(0))
		fakes[0].always("/v1/list", timeoutBefore)
		if _, err := c.Append(background(t), value.Int(1)); !errors.Is(err, ErrUnknown) || !errors.Is(err, ErrUnavailable) {
			t.Errorf("where it may have been done: %v", err)
		}
		fakes[0].always("/v1/list", busyAnswer)
		if _, err := c.Append(background(t), value.Int(2)); !errors.Is(err, ErrNotDone) || !errors.Is(err, ErrBusy) {
			t.Errorf("where it was not done: %v", err)
		}
		fakes[0].kill()
		if _, err := c.Append(background(t), value.Int(3)); !errors.Is(err, ErrNotDone) || !errors.Is(err, ErrUnavailable) {
			t.Errorf("without a server: %v", err)
		}
		fakes[0].setFault(nil)
		fakes[0].start(t)
		if p := mustAppend(t, c, value.Int(4)); p.Index != 1 {
			t.Errorf("at %d", p.Index)
		}
	})
}

func TestTheQueueIsBounded(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.QueueBytes, cfg.Pipeline = 64<<10, 1 })
		release := fakes[0].holdOne()
		ctx, cancel := context.WithCancel(context.Background())
		places, failed := []Position(nil), error(nil)
		var running sync.WaitGroup
		running.Go(func() { places, failed = c.AppendAll(ctx, ints(0, 100_000)) })
		fakes[0].awaitHeld(1)
		c.appends.awaitQueued(t, 100)
		cancel()
		running.Wait()
		release()
		if len(places) > 0 || !errors.Is(failed, context.Canceled) {
			t.Errorf("%d places, %v", len(places), failed)
		}
		if !c.appends.space.TryAcquire(64 << 10) {
			t.Error("space in the queue is lost")
		}
		c.appends.space.Release(64 << 10)
	})
}

func TestCloseEndsAllCallsAndLeavesNothing(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		_, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.Pipeline = 1 })
		mustAppend(t, c, value.Int(0))
		defer fakes[0].holdOne()()
		calls := map[string]func() error{
			"sent":   func() error { _, err := c.Append(context.Background(), value.Int(1)); return err },
			"get":    func() error { _, err := c.Get(context.Background(), 0); return err },
			"status": func() error { _, err := c.Status(context.Background(), ""); return err },
			"list": func() (last error) {
				for _, err := range c.List(context.Background(), 0) {
					last = err
				}
				return last
			},
		}
		var running sync.WaitGroup
		for name, call := range calls {
			running.Go(func() {
				err := call()
				if !errors.Is(err, ErrClosed) || errors.Is(err, ErrUnknown) != (name == "sent") {
					t.Errorf("%s: %v", name, err)
				}
			})
		}
		fakes[0].awaitHeld(len(calls))
		running.Go(func() {
			if _, err := c.Append(context.Background(), value.Int(2)); !errors.Is(err, ErrClosed) || !errors.Is(err, ErrNotDone) {
				t.Errorf("queued: %v", err)
			}
		})
		c.appends.awaitQueued(t, 1)
		c.Close() // waits for all goroutines of the client
		running.Wait()
		c.Close()
		for name, call := range calls {
			if err := call(); !errors.Is(err, ErrClosed) || !errors.Is(err, ErrNotDone) {
				t.Errorf("%s after Close: %v", name, err)
			}
		}
	})
}

func TestAServerThatTakesConnectionsAndStaysSilentIsLeft(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		ln := Listen(t) // it never accepts a connection, like a suspended process
		f := newFake()
		_, names := f.open(t, 1)
		c := open(t, append([]string{ln.Addr().String()}, names...), func(cfg *Config) { cfg.Timeout = 300 * time.Millisecond })
		began := time.Now()
		mustAppend(t, c, value.Int(1))
		if _, err := c.Get(background(t), 0); err != nil {
			t.Error(err)
		}
		wantElapsed(t, began, 300*time.Millisecond)
	})
}

// wantElapsed checks that the client has waited for a time, plus a few round trips and its first pause.
func wantElapsed(t *testing.T, since time.Time, wait time.Duration) {
	t.Helper()
	if took := time.Since(since); took < wait || took > wait+10*time.Millisecond {
		t.Errorf("it took %v, want %v", took, wait)
	}
}

// callsOf returns a call for each way in which a client sends requests.
func callsOf(t *testing.T, c *Client) map[string]func() error {
	return map[string]func() error{
		"append":     func() error { _, err := c.Append(background(t), value.Int(1)); return err },
		"old append": func() error { _, err := c.AppendOld(background(t), "", value.Int(1)); return err },
		"get":        func() error { _, err := c.Get(background(t), 0); return err },
		"members":    func() error { _, err := c.Members(background(t)); return err },
		"transfer":   func() error { _, err := c.Transfer(background(t), 0); return err },
		"list": func() (err error) {
			for _, err = range c.List(background(t), 0) {
			}
			return err
		},
	}
}

func TestOnlyWhatAServerSaidDuringTheCallExplainsItsFailure(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		fakes, names := newFake().open(t, 1)
		fakes[0].setFault(func(string) fault { return unavailable })
		calls := callsOf(t, open(t, names, func(cfg *Config) { cfg.GiveUp = 50 * time.Millisecond }))
		for what, call := range calls {
			if err := call(); codeOf(err) != codeUnavailable {
				t.Errorf("%s while the server refuses: %v", what, err)
			}
		}
		fakes[0].kill()
		for what, call := range calls {
			if err := call(); codeOf(err) != codeUnreachable {
				t.Errorf("%s when the server is down: %v", what, err)
			}
		}
	})
}

func TestAServerThatWaitsAsLongAsItMayIsStillHeard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 100 * time.Millisecond
		server := roundTripFunc(func(r *http.Request) (*http.Response, error) {
			wait, err := time.ParseDuration(cmp.Or(r.URL.Query().Get("timeout"), r.Header.Get("Timeout")))
			if err == nil {
				err = system.Sleep(r.Context(), wait+roundTrip)
			}
			if err != nil {
				return nil, err
			}
			answer := httptest.NewRecorder()
			refuse(answer, http.StatusServiceUnavailable, codeTimeout, "unknown")
			return answer.Result(), nil
		})
		c, err := New(Config{Servers: []string{"n1"}, GiveUp: 3 * time.Second, Transport: server})
		must(t, err)
		defer c.Close()
		for what, call := range callsOf(t, c) {
			if err := call(); codeOf(err) != codeTimeout {
				t.Errorf("%s: %v; want the server's error", what, err)
			}
		}
	})
}

func codeOf(err error) string {
	var e *Error
	errors.As(err, &e)
	if e == nil {
		return ""
	}
	return e.Code
}
