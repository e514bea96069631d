package platform

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestDiallingSuitsSlowLinksAndLinksThatWereDown(t *testing.T) {
	refused := errors.New("refused")
	for name, c := range map[string]struct {
		down, roundTrip time.Duration // a SYN is lost while the link is down
		err             error
		want            time.Duration // of simulated time
	}{
		"fast":               {roundTrip: time.Millisecond, want: time.Millisecond},
		"slow":               {roundTrip: 2 * time.Second, want: 2 * time.Second},
		"down at first":      {down: 1200 * time.Millisecond, want: 1500 * time.Millisecond},
		"refused":            {err: refused},
		"down, then refused": {down: time.Millisecond, err: refused, want: redialEvery},
		"down until it ends": {down: time.Hour, err: context.DeadlineExceeded, want: 3 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			_, err := redial(ctx, "127.0.0.1:1", func(ctx context.Context, _ string) (net.Conn, error) {
				var answer <-chan time.Time
				if time.Since(began) >= c.down {
					answer = time.After(c.roundTrip)
				}
				select {
				case <-answer:
					conn, _ := net.Pipe()
					return conn, c.err
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			})
			if took := time.Since(began); !errors.Is(err, c.err) || took.Round(10*time.Millisecond) != c.want.Round(10*time.Millisecond) {
				t.Errorf("%s: error %v after %v, want %v after %v", name, err, took, c.err, c.want)
			}
		})
	}
}

func TestAShortDialUsesTheAnswerOfAnEarlierLookup(t *testing.T) {
	const lookupTime = 5 * time.Second
	defer func(usual *Resolver) { resolver = usual }(resolver)
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(lookupTime) // for the last lookup
		resolver = NewResolver(t.Context(), func(_ context.Context, host string) ([]string, error) {
			time.Sleep(lookupTime)
			if host == "distant" {
				return []string{"silent", "refusing"}, nil
			}
			return []string{"silent", "refusing", "working"}, nil
		})
		dial := func(address string, timeout time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			_, err := redial(ctx, address, func(ctx context.Context, address string) (net.Conn, error) {
				conn, _ := net.Pipe()
				switch address {
				case "working:1":
					return conn, nil
				case "refusing:1":
					return nil, errors.New("refused")
				}
				select {
				case <-time.After(2 * lookupTime):
					return conn, nil
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			})
			return err
		}
		if first, second := dial("repeated:1", 3*time.Second), dial("repeated:1", 3*time.Second); !IsTimeout(first) || second != nil {
			t.Errorf("the first dial: %v; the second: %v", first, second)
		}
		OS{}.AwaitName(t.Context(), "once:1")
		if err := dial("once:1", time.Second); err != nil {
			t.Errorf("after AwaitName: %v", err)
		}
		if err := dial("distant:1", time.Minute); err != nil {
			t.Errorf("on a slow link, with another address that refuses: %v", err)
		}
	})
}
