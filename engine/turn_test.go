package engine

import (
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
)

// slowSnapshots is a machine whose Snapshot first calls a function.
type slowSnapshots struct {
	registers
	during func()
}

func (s *slowSnapshots) Snapshot(w io.Writer) error {
	if s.Count > 0 { // the initial state is not for an image
		s.during()
	}
	return s.registers.Snapshot(w)
}

func TestOneNodeAtATimeWritesASnapshotThatHoldsUpCommands(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := often(newNodes(t, 3))
		writers, release := make(chan *testNode, 100), make(chan struct{})
		end := sync.OnceFunc(func() { close(release) })
		defer end()
		for _, n := range nodes {
			n.options.Machine = &slowSnapshots{during: func() {
				select {
				case writers <- n:
				default:
				}
				<-release
			}}
			must(t, n.startWithOptions())
		}
		eventually(t, "all nodes are connected", func() bool {
			return !slices.ContainsFunc(nodes, func(n *testNode) bool {
				return slices.ContainsFunc(n.Peers(), func(p PeerStatus) bool { return !p.Connected })
			})
		})
		for range 10 { // images are due on all nodes, several times over
			_, err := nodes[0].List().Append(patient(t), slices.Repeat([][]byte{make([]byte, 400)}, 50))
			must(t, err)
		}
		first := <-writers
		eventually(t, "the other nodes apply all commands", func() bool {
			if len(writers) > 0 {
				t.Fatal("two nodes write a snapshot at once")
			}
			return !slices.ContainsFunc(nodes, func(n *testNode) bool { return n != first && n.reader.Next() < 500 })
		})
		end()
		for _, n := range nodes {
			eventually(t, "each node gets its turn, without further commands", func() bool { return n.node.Images().Newest.Index > 0 })
		}
	})
}

func TestAnImageIsTakenOnDemand(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		must(t, n.TakeImage(patient(t))) // there is nothing to cover
		overwrite(t, n, 3)
		n.machine.broken.Store(true)
		if err := n.TakeImage(patient(t)); !errors.Is(err, errBroken) {
			t.Errorf("with a Snapshot that fails: %v", err)
		}
		synctest.Wait() // the request may have been repeated
		n.machine.broken.Store(false)
		for range 2 { // the second time has no effect
			must(t, n.TakeImage(patient(t)))
		}
		if f, _ := n.MachineFigures(); f.Images != 1 || f.ImageCommands != 3 {
			t.Errorf("%d images, of %d commands; want 1 of 3", f.Images, f.ImageCommands)
		}
	})
}
