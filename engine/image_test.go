package engine

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/protocol"
)

// often makes the nodes write images and checkpoints often.
func often(nodes []*testNode) []*testNode {
	for _, n := range nodes {
		n.options.SnapshotBytes, n.options.CheckpointBytes = 64<<10, 64<<10
	}
	return nodes
}

// overwrite proposes count commands of 1 KiB, which overwrite each other and do not compress.
func overwrite(t *testing.T, n *testNode, count int) {
	t.Helper()
	const callers = 64
	var all sync.WaitGroup
	for caller := range callers {
		all.Go(func() {
			rng := rand.NewChaCha8([32]byte{byte(caller), byte(count)})
			command := make([]byte, 1024)
			for i := caller; i < count; i += callers {
				rng.Read(command)
				command[0] %= 8
				if _, err := n.Propose(patient(t), command); err != nil {
					t.Errorf("node %d: %v", n.ID(), err)
					return
				}
				if i+callers < count {
					time.Sleep(10 * time.Millisecond) // or all would be applied while a node waits for its turn to write an image
				}
			}
		})
	}
	all.Wait()
}

// dropped waits until the node has dropped its chunks up to index.
func dropped(t *testing.T, n *testNode, index uint64) {
	t.Helper()
	eventually(t, "chunks are dropped", func() bool { return n.node.Images().Kept*protocol.ChunkEntries >= index })
}

// outrun proposes 8,000 commands, and waits until the nodes have dropped those below index 4096.
func outrun(t *testing.T, nodes []*testNode) {
	t.Helper()
	overwrite(t, nodes[0], 7500)
	for _, n := range nodes {
		dropped(t, n, 4096)
	}
	checkpointAfter(t, nodes, func() { overwrite(t, nodes[0], 500) })
}

// checkpointAfter waits until the commands of write have caused a checkpoint on each node. Only a
// checkpoint drops the part of the log that an image replaces; until then, a peer can replay it.
func checkpointAfter(t *testing.T, nodes []*testNode, write func()) {
	t.Helper()
	before := nodes[0].Status().Applied
	write()
	for _, n := range nodes {
		eventually(t, "there is a new checkpoint", func() bool { return n.Status().Trim > before })
	}
}

func TestTheDiskHoldsTheStateAndNotTheHistory(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := often(newNodes(t, 1))[0]
		n.start()
		const count = 12 << 10 // 12 MiB of commands, for a state of 8 KiB
		overwrite(t, n, count)
		dropped(t, n, count-3000)
		n.stop()
		n.start()
		agree(t, []*testNode{n}, count)
		if got := n.machine.restores.Load(); got != 1 {
			t.Errorf("the machine was restored %d times at the start, want once", got)
		}
		if size := n.Status().Store.DatabaseBytes; size > 8<<20 {
			t.Errorf("the database takes %d bytes", size)
		}
	})
}

func TestANodeThatWasAwayForTooLongGetsAnImage(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := often(newNodes(t, 3))
		startAll(nodes)
		overwrite(t, nodes[0], 1500)
		agree(t, nodes, 1500)
		away := nodes[2]
		eventually(t, "it has had its turn for an image, to restore at its start", func() bool { return away.node.Images().Newest.Index > 0 })
		away.stop()
		outrun(t, nodes[:2])
		away.start()
		agree(t, nodes, 9500)
		if away.node.Images().Kept == 0 || away.machine.restores.Load() < 2 {
			t.Errorf("it has %+v, and its machine was restored %d times", away.node.Images(), away.machine.restores.Load())
		}
		must(t, away.Transfer(patient(t), away.ID())) // it can lead
		overwrite(t, away, 100)
		for _, n := range nodes {
			n.stop()
			n.start()
		}
		agree(t, nodes, 9600)
	})
}

func TestAnImageIsInstalledInARunningNode(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := often(newNodes(t, 3))
		startAll(nodes)
		overwrite(t, nodes[0], 1500)
		agree(t, nodes, 1500)
		lonely := nodes[2]
		network := testbed.NetworkOf(t)
		network.Partition(lonely.options.Self)
		outrun(t, nodes[:2])
		before := lonely.machine.restores.Load()
		network.Heal()
		agree(t, nodes, 9500)
		if after := lonely.machine.restores.Load(); after == before {
			t.Error("machine was not restored from an image")
		}
	})
}

func TestANewMemberBeginsWithAnImage(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := often(newNodes(t, 2))
		for _, n := range nodes {
			n.options.Peers = n.options.Peers[:1]
		}
		first, added := nodes[0], nodes[1]
		first.start()
		overwrite(t, first, 5000)
		dropped(t, first, 2048)
		must(t, first.AddMember(patient(t), added.options.Self))
		added.options.Init, added.options.Join = false, true
		added.start()
		eventually(t, "the new node votes", func() bool {
			return slices.ContainsFunc(added.Members(), func(m Member) bool { return m.ID == added.ID() && m.Voter })
		})
		agree(t, nodes, 5000)
	})
}

func TestASnapshotThatFailsIsTriedAgain(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := often(newNodes(t, 3))
		for _, n := range nodes {
			n.start()
			n.machine.broken.Store(true)
		}
		failures := func() uint64 { f, _ := nodes[1].MachineFigures(); return f.ImageFailures }
		overwrite(t, nodes[0], 1000)
		eventually(t, "Snapshot has failed", func() bool { return failures() > 0 })
		agree(t, nodes, 1000)
		for _, n := range nodes {
			n.machine.broken.Store(false)
		}
		overwrite(t, nodes[0], 1000)
		eventually(t, "there is an image", func() bool { return nodes[1].node.Images().Newest.Index > 0 })
		nodes[1].stop()
		nodes[1].start()
		agree(t, nodes, 2000)
	})
}

// If all nodes wrote their images at the same command,
// a slow Snapshot would block all machines at once.
func TestNodesWriteTheirImagesAtDifferentCommands(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := often(newNodes(t, 3))
		startAll(nodes)
		writer := map[uint64]NodeID{} // of each image, by index
		for total := uint64(1); total <= 600; total++ {
			overwrite(t, nodes[1], 1)
			agree(t, nodes, total)
			for _, n := range nodes {
				if index := n.node.Images().Newest.Index; index > 0 {
					if other := writer[index]; other != 0 && other != n.ID() {
						t.Fatalf("nodes %d and %d wrote an image at command %d", other, n.ID(), index)
					}
					writer[index] = n.ID()
				}
			}
			if total == 150 { // they keep their turns
				nodes[0].stop()
				nodes[0].start()
			}
		}
		at := slices.Sorted(maps.Keys(writer))
		if len(at) < 12 {
			t.Fatalf("images at the commands %d", at)
		}
		for i := len(at) - 6; i < len(at); i++ {
			if at[i]-at[i-1] < 5 {
				t.Fatalf("images at the commands %d", at)
			}
		}
	})
}

func TestARestoreThatFailsIsAnErrorOfStart(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := often(newNodes(t, 1))[0]
		n.start()
		overwrite(t, n, 500)
		eventually(t, "there is an image", func() bool { return n.node.Images().Newest.Index > 0 })
		n.stop()
		good := n.options.Machine
		n.options.Machine = unreadable{}
		if _, err := Start(patient(t), n.options); !errors.Is(err, ErrMachine) || !errors.Is(err, errBroken) {
			t.Errorf("machine that cannot read the image: %v", err)
		}
		n.options.Machine = nil
		if _, err := Start(patient(t), n.options); !errors.Is(err, ErrMachine) {
			t.Errorf("a program without a machine: %v", err)
		}
		n.options.Machine = good
		n.start()
		agree(t, []*testNode{n}, 500)
	})
}
