package listclient

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
	"paxos/server/value"
)

// frozen returns the address of a server that never answers.
func frozen(t *testing.T) string {
	return StartHTTP(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-t.Context().Done() })).Listener.Addr().String()
}

func deadline(t *testing.T, timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func errorOf[T any](_ T, err error) error { return err }

// kindsOfCalls has a call for each loop that repeats requests.
var kindsOfCalls = map[string]func(context.Context, *Client) error{
	"append":  func(ctx context.Context, c *Client) error { return errorOf(c.Append(ctx, value.Int(1))) },
	"length":  func(ctx context.Context, c *Client) error { return errorOf(c.Length(ctx)) },
	"members": func(ctx context.Context, c *Client) error { return errorOf(c.Members(ctx)) },
	"list": func(ctx context.Context, c *Client) (err error) {
		for _, err = range c.List(ctx, 0) {
		}
		return err
	},
}

func TestAShortTimeoutLeavesAFrozenServer(t *testing.T) {
	for name, call := range kindsOfCalls {
		testbed.Test(t, func(t *testing.T) {
			_, working := newFake().open(t, 1)
			names := []string{frozen(t), working[0]}
			if err := call(deadline(t, 2*time.Second), Connect(t, Config{Servers: names})); err != nil {
				t.Errorf("%s with a deadline: %v", name, err)
			}
			if err := call(t.Context(), Connect(t, Config{Servers: names, GiveUp: time.Second})); err != nil {
				t.Errorf("%s with GiveUp: %v", name, err)
			}
			c := Connect(t, Config{Servers: names})
			const tooShort = minSilence * 9 / 10
			if first, next := call(deadline(t, tooShort), c), call(deadline(t, tooShort), c); first == nil || next != nil {
				t.Errorf("%s with time for one attempt: %v, then %v", name, first, next)
			}
		})
	}
}

func TestARequestThatCannotBeRepeatedAvoidsAFrozenServer(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newFake()
		fakes, working := f.open(t, 1)
		fakes[0].always("/v1/status", noSpace) // any response will do: the oldest servers have no status
		c := Connect(t, Config{Servers: []string{frozen(t), working[0]}})
		for range 2 {
			must(t, errorOf(c.AppendOld(deadline(t, 2*time.Second), "", value.Int(1))))
		}
		if n := f.count("/v1/status"); n != 1 {
			t.Errorf("%d requests for the status", n)
		}
	})
}

func TestAShortTimeoutSufficesForSlowServers(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		fakes, names := newFake().open(t, 3)
		for _, f := range fakes {
			f.slow = 1200 * time.Millisecond
			f.always("/v1/list/length", slow)
		}
		c := Connect(t, Config{Servers: names})
		for range 3 {
			must(t, errorOf(c.Length(deadline(t, 2*time.Second))))
		}
	})
}

func TestEachAddressOfANameIsTriedWhateverTheirOrder(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		fakes, addresses := newFake().open(t, 2)
		fakes[0].kill()
		behind := map[string]string{"refusing:1": addresses[0], "frozen:1": frozen(t), "working:1": addresses[1]}
		dial := Dialer(t)
		var tried []string
		c := Connect(t, Config{Servers: []string{"list.test:1"}, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			if tried = append(tried, address); address == "silent:1" {
				return nil, system.Sleep(ctx, time.Hour)
			}
			return dial(ctx, network, behind[address])
		}})
		c.dialer.resolver = platform.NewResolver(t.Context(), func(context.Context, string) ([]string, error) {
			if tried == nil {
				return []string{"refusing", "silent", "frozen", "working"}, nil
			}
			return []string{"frozen", "silent", "working", "refusing"}, nil
		})
		must(t, errorOf(c.Length(t.Context())))
		if !slices.Equal(tried, []string{"refusing:1", "silent:1", "frozen:1", "working:1"}) {
			t.Errorf("tried %v", tried)
		}
	})
}

func TestACutBodyWithoutALengthIsRequestedAgain(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		var cut atomic.Bool
		s := StartHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Transfer-Encoding", "identity")
			io.WriteString(w, `{"cluster": "7`)
			if cut.Swap(true) {
				io.WriteString(w, `7"}`)
			}
		}))
		if m, err := open(t, []string{s.Listener.Addr().String()}).Members(t.Context()); err != nil || m.Cluster != "77" {
			t.Errorf("%v, %v", m, err)
		}
	})
}

func TestAnErrorStatesOneOutcome(t *testing.T) {
	for name, call := range kindsOfCalls {
		testbed.Test(t, func(t *testing.T) {
			s := StartHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(http.StatusServiceUnavailable)
				io.WriteString(w, `{"error": {"code": "timeout", "message": "outcome unknown: too late", "outcome": "unknown"}}`)
			}))
			c := Connect(t, Config{Servers: []string{s.Listener.Addr().String()}, GiveUp: 2 * time.Second})
			for _, timeout := range []time.Duration{time.Second, time.Minute} {
				if err := call(deadline(t, timeout), c); !errors.Is(err, ErrNotDone) || strings.Contains(err.Error(), "unknown") {
					t.Errorf("%s: %v", name, err)
				}
			}
		})
	}
}

func TestAnErrorHidesAPassword(t *testing.T) {
	for _, name := range []string{"https://ada:secret@host:1/", "ada:secret@host", "http://ada:a@secret@host"} {
		if _, err := New(Config{Servers: []string{name}}); err == nil || strings.Contains(err.Error(), "secret") {
			t.Error(err)
		}
	}
}

func TestBatchesGrowOnAFastLinkAndBeginSmallAfterSilence(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f, fakes, c := fakeCluster(t, 1, func(cfg *Config) { cfg.Timeout = time.Second })
		fakes[0].slow = 2 * time.Second
		requests := func() int {
			before := f.count("/v1/list")
			must(t, errorOf(c.AppendAll(t.Context(), slices.Repeat([]value.Value{value.String(strings.Repeat("x", 1000))}, 40))))
			return f.count("/v1/list") - before
		}
		got := []int{requests(), requests()}
		fakes[0].script("/v1/list/length", slow)
		must(t, errorOf(c.Length(t.Context())))
		if got = append(got, requests()); !slices.Equal(got, []int{2, 1, 2}) {
			t.Errorf("requests for 40 kB at first, later, and after silence: %v", got)
		}
		time.Sleep(fakes[0].slow) // the abandoned request ends
	})
}

func TestARequestThatCannotBeRepeatedOutlastsTheAttemptTimeout(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		fakes, names := newFake().open(t, 1)
		fakes[0].slow = 30 * time.Second
		fakes[0].always("/v1/leader", slow)
		must(t, errorOf(Connect(t, Config{Servers: names}).Transfer(t.Context(), 0)))
	})
}
