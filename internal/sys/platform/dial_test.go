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
			_, err := redial(ctx, func(ctx context.Context) (net.Conn, error) {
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
