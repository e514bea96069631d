package testbed

import (
	"path/filepath"
	"sync"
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

// roots has the *Volume with the temporary folders of each running Test, by the name of the test.
var roots sync.Map

// Test runs test in a bubble of testing/synctest, with a Network for all nodes in its
// temporary folders. It panics if a goroutine outlives the test.
func Test(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		root := NewNetwork(Delay).Mount(t, filepath.Dir(t.TempDir())) // the parent of all temporary folders of t
		roots.Store(t.Name(), root)
		t.Cleanup(func() { roots.Delete(t.Name()) })
		t.Cleanup(func() { time.Sleep(lingering) }) // the clock stops after the last cleanup
		test(t)
	})
}

// PlatformOf returns the simulated platform of a Test, and that of the operating system for any other test.
func PlatformOf(t testing.TB) platform.Platform {
	if root, simulated := roots.Load(t.Name()); simulated {
		return root.(*Volume)
	}
	return platform.OS{}
}

// NetworkOf returns the network of a Test.
func NetworkOf(t testing.TB) *Network {
	t.Helper()
	v, ok := PlatformOf(t).(*Volume)
	if !ok {
		t.Fatal("the test has no simulated network: run it in testbed.Test")
	}
	return v.Network
}
