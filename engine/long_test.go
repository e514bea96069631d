//go:build integration

package engine

import (
	"errors"
	"io"
	"runtime"
	"sync"
	"testing"

	"paxos/internal/lab/testutil/needs"
	"paxos/internal/lab/testutil/size"
)

// These tests move hundreds of megabytes.

// forgetful is a machine without state.
type forgetful struct{}

func (forgetful) Apply([]byte) any         { return nil }
func (forgetful) Snapshot(io.Writer) error { return nil }
func (forgetful) Restore(io.Reader) error  { return nil }

// Twelve callers propose 384 MiB. A node holds some chunks of 16 MiB for its reader and its
// checkpoints, but not all that it has applied. On a busy machine, a node may fall
// so far behind the others that its command is void. The caller then proposes it again.
// The test runs in real time, because in simulated time no reader or checkpoint falls behind.
func TestLongCommandsTakeBoundedMemory(t *testing.T) {
	needs.LongRun(t)
	const perNode = 300 << 20
	live := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	command := longCommand(0, MaxLargeCommand)
	before, nodes := live(), longer(nodesAt(t, realAddresses(t, 3)))
	for _, n := range nodes {
		n.options.Machine = forgetful{}
		must(t, n.startWithOptions())
	}
	var callers sync.WaitGroup
	var mu sync.Mutex
	most := before
	for i := range 12 {
		callers.Go(func() {
			for range 4 / size.Stride(4) {
				ctx, err := patient(t), ErrBusy
				for errors.Is(err, ErrBusy) {
					_, err = nodes[i%3].Propose(ctx, command)
				}
				if err != nil {
					t.Error(err)
				}
				mu.Lock()
				most = max(most, live())
				mu.Unlock()
			}
		})
	}
	callers.Wait()
	if used := (most - before) / 3; used > perNode {
		t.Errorf("%d MiB for each node, want at most %d", used>>20, perNode>>20)
	} else {
		t.Logf("%d MiB for each node", used>>20)
	}
}

func TestANodeFetchesAnImageOverASlowLink(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		nodes, down, _ := withSlowThird(t, func(n *testNode) {
			n.options.SnapshotBytes = 1 << 20
			startLonger(n)
		})
		nodes[2].stop()
		for range 8 {
			propose(t, nodes[0], string(longCommand(1, MaxLargeCommand)))
			// Chunks go with the second image that covers them, and a node that waits for its turn might write only one.
			for _, n := range nodes[:2] {
				must(t, n.Read(patient(t)))
				must(t, n.TakeImage(patient(t)))
			}
		}
		eventually(t, "images replace the start of the list", func() bool {
			return nodes[0].node.Images().Kept > 1 && nodes[1].node.Images().Kept > 1
		})
		checkpointAfter(t, nodes[:2], func() { propose(t, nodes[0], string(longCommand(1, MaxLargeCommand))) })
		nodes[2].start()
		down.await(t, 3*MaxLargeCommand, nodes[2].Read) // the image, and the chunk that contains its end
		look(t, nodes[2])
		if nodes[2].machine.restores.Load() == 0 {
			t.Error("the node has not fetched an image")
		}
	})
}
