package listclient

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"paxos/internal/sys/platform"
)

// In testbed.Test, these helpers use the simulated network. Elsewhere, as in
// benchmarks, they use real sockets. They are exported for package listclient_test.

// anyPort lets a listener choose its port.
const anyPort = "127.0.0.1:0"

// Listen listens at a new address until the test ends.
func Listen(t testing.TB) net.Listener {
	ln, err := platform.Of(t.TempDir()).Listen(anyPort)
	must(t, err)
	t.Cleanup(func() { ln.Close() })
	return ln
}

// StartHTTP serves a handler until the test ends.
func StartHTTP(t testing.TB, handler http.Handler) *httptest.Server {
	s := &httptest.Server{Listener: Listen(t), Config: &http.Server{Handler: handler}}
	s.Start()
	t.Cleanup(s.Close)
	return s
}

// Dialer returns a Config.Dial that reaches the test's listeners.
func Dialer(t testing.TB) func(ctx context.Context, network, address string) (net.Conn, error) {
	network := platform.Of(t.TempDir())
	return func(ctx context.Context, _, to string) (net.Conn, error) { return network.Dial(ctx, to, to) }
}

// Connect returns a client, which is closed when the test ends.
func Connect(t testing.TB, cfg Config, change ...func(*Config)) *Client {
	if cfg.Dial == nil {
		cfg.Dial = Dialer(t)
	}
	for _, f := range change {
		f(&cfg)
	}
	c, err := New(cfg)
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}
