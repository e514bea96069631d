package listclient

import (
	"context"
	"net"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
)

func TestASlowLookupNeitherFailsACallNorDelaysTheNextServer(t *testing.T) {
	const slow = 5 * time.Second
	for _, second := range []time.Duration{slow, 0} {
		testbed.Test(t, func(t *testing.T) {
			_, addresses := newFake().open(t, 1)
			dial := Dialer(t)
			c, err := New(Config{Servers: []string{"first.test", "second.test"}})
			must(t, err)
			defer c.Close()
			takes := map[string]time.Duration{"first.test": slow, "second.test": second}
			c.dialer.resolver = platform.NewResolver(c.ctx, func(ctx context.Context, host string) ([]string, error) {
				return []string{"127.0.0.1"}, system.Sleep(ctx, takes[host])
			})
			c.dialer.connect = func(ctx context.Context, network, _ string) (net.Conn, error) {
				return dial(ctx, network, addresses[0])
			}
			must(t, errorOf(c.Length(deadline(t, second+time.Second))))
		})
	}
}
