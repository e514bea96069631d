package stream

import (
	"context"
	"errors"
	"fmt"
	"io"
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

func TestAPeerBehindASlowLinkIsConnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 2 * time.Second
		o := options(1)
		o.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
			select {
			case <-time.After(2 * roundTrip): // with TLS
			case <-ctx.Done():
				return nil, ctx.Err()
			}
			near, far := net.Pipe()
			go io.Copy(io.Discard, far)
			time.AfterFunc(roundTrip, func() { fmt.Fprint(far, upgradeResponse) })
			return near, nil
		}
		o.setDefaults()
		p := &peer{t: &Transport{options: o, times: defaultTimes}, id: 2, address: "far:1"}
		var err error
		for range 3 {
			var l *link
			if l, err = p.connect(t.Context()); err == nil {
				l.conn.Close()
				return
			}
		}
		t.Error(err)
	})
}
