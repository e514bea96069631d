package stream

import (
	"context"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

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
			if l, err = p.connect(t.Context(), &p.byName); err == nil {
				l.conn.Close()
				return
			}
		}
		t.Error(err)
	})
}
