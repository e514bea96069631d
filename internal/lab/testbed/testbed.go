package testbed

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/sys/platform"
)

const (
	// Delay is the time that data needs in the network of a Test. Without
	// one, no time would pass in a cluster that always has a command in flight.
	Delay = 250 * time.Microsecond
	// lingering is how long a goroutine may wait for a timeout after its test.
	lingering = time.Minute
)

// Test runs test in a bubble of testing/synctest, with a Network for all nodes in its
// temporary folders. It panics if a goroutine outlives the test.
func Test(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		NewNetwork(Delay).Mount(t, filepath.Dir(t.TempDir())) // the parent of all temporary folders of t
		t.Cleanup(func() { time.Sleep(lingering) })           // the clock stops after the last cleanup
		test(t)
	})
}

// NetworkOf returns the network of a Test.
func NetworkOf(t testing.TB) *Network {
	t.Helper()
	v, ok := platform.Of(t.TempDir()).(*Volume)
	if !ok {
		t.Fatal("the test has no simulated network: run it in testbed.Test")
	}
	return v.Network
}
