package engine

import (
	"context"
	"net"
	"net/http"
	"testing"

	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testbed"
	"paxos/internal/sys/platform"
)

// simulate runs a test in simulated time, in parallel with others. A test that measures
// the memory of the process calls testbed.Test instead.
func simulate(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	t.Parallel()
	testbed.Test(t, test)
}

// simulated is simulate for t.Run.
func simulated(test func(t *testing.T)) func(t *testing.T) {
	return func(t *testing.T) { simulate(t, test) }
}

// freeAddresses returns unused addresses in the simulated network of a test.
func freeAddresses(t *testing.T, count int) (addresses []string) {
	t.Helper()
	network := testbed.NetworkOf(t)
	for range count {
		addresses = append(addresses, network.NewAddress())
	}
	return addresses
}

// realAddresses returns unused TCP addresses, for benchmarks and for tests of real sockets or processes.
func realAddresses(t testing.TB, count int) []string {
	t.Helper()
	addresses, err := servers.FreeAddresses(count)
	must(t, err)
	return addresses
}

// listen listens in the simulated network until the test ends.
func listen(t *testing.T, address string) net.Listener {
	t.Helper()
	l, err := testbed.NetworkOf(t).Listen(address)
	must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// serve runs an HTTP server in the simulated network until the test ends, with TLS if it has a configuration.
func serve(t *testing.T, address string, s *http.Server) {
	t.Helper()
	l := listen(t, address)
	t.Cleanup(func() { _ = s.Close() })
	if s.TLSConfig == nil {
		go s.Serve(l)
	} else {
		go s.ServeTLS(l, "", "")
	}
}

// volumeOf returns the volume of the folder of a node or host.
func volumeOf(dir string) *testbed.Volume { return platform.Of(dir).(*testbed.Volume) }

// dial connects as the node does without Options.Dial.
func (n *testNode) dial(ctx context.Context, address string) (net.Conn, error) {
	return volumeOf(n.options.Dir).Dial(ctx, n.options.Self, address)
}

// crash cuts the power of a node.
func (n *testNode) crash() {
	volumeOf(n.options.Dir).CutPower(n.options.Self, func() { _ = n.Stop() })
}
