package apply

import (
	"errors"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"testing"

	"paxos/internal/node"
)

// An image that a node installs from a peer may contain the node's own commands, whether or not
// their indexes are already known. Their results are lost, so their callers must get an error.
func TestNobodyWaitsForAResultThatAnImageHasSwallowed(t *testing.T) {
	var next atomic.Uint64
	r := results{next: &next}
	before, beforeWaits := node.PlacedAt(7, nil)
	after, afterWaits := node.PlacedAt(8, nil)
	later, _ := node.PlacedAt(10, nil)
	r.placed([]*node.Proposal{before})
	next.Store(10) // the reader is restored
	failAll(r.take(nil, 10), errPassed)
	r.placed([]*node.Proposal{after, later})
	for _, w := range []node.Pending{beforeWaits, afterWaits} {
		if _, err := w.Wait(t.Context()); !errors.Is(err, node.ErrUnknown) || !errors.Is(err, errPassed) {
			t.Errorf("command covered by the image: %v", err)
		}
	}
	if taken := r.take(nil, 11); len(taken) != 1 || taken[0] != later {
		t.Errorf("took %v, want only the command after the image", taken)
	}
	r.end(node.ErrStopped)
	last, lastWaits := node.PlacedAt(11, nil)
	r.placed([]*node.Proposal{last})
	if _, err := lastWaits.Wait(t.Context()); !errors.Is(err, node.ErrStopped) {
		t.Errorf("after end: %v, want node.ErrStopped", err)
	}
}

// Rule 8: of all commands that may wait for a machine, only a few keep their payloads in memory.
func TestManyResultsThatWaitKeepNoPayloads(t *testing.T) {
	const most = 12 << 20 // bytes; with all payloads it would be over 32 MiB
	// The limit holds on a large machine too, whenever the collector runs.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(32))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var next atomic.Uint64
	r := results{next: &next}
	before := heap()
	for n := range MaxWaiting {
		p, _ := node.PlacedAt(uint64(n), make([]byte, 2<<10))
		r.placed([]*node.Proposal{p})
	}
	if kept := heap() - before; !r.busy() || kept > most {
		t.Errorf("%d waiting commands take %d bytes, want at most %d", r.count.Load(), kept, most)
	}
	r.end(node.ErrStopped)
}

// heap returns the number of heap bytes in use.
func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
