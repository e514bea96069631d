package engine

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"paxos/internal/folder/datadir"
)

// refusedFile is the name that the manual gives.
const refusedFile = "refused"

// wantUntouched checks that a node refuses a database at a position, and does not change it.
func (n *testNode) wantUntouched(position uint64) {
	n.t.Helper()
	foreign := &kept{position: position}
	n.options.Machine = foreign
	n.wantMachineRefused("another cluster")
	if foreign.position != position || foreign.restores.Load() > 0 {
		n.t.Errorf("the database went from position %d to %d, with %d restores", position, foreign.position, foreign.restores.Load())
	}
}

// refusingThird returns a cluster with 10 commands, whose third node has refused a database at position 50.
func refusingThird(t *testing.T) (nodes []*testNode, third *testNode) {
	nodes = often(newNodes(t, 3))
	third = nodes[2]
	third.kept = &kept{}
	startRebuilding(t, nodes, 10)
	third.stop()
	third.wantUntouched(50)
	return nodes, third
}

func TestARefusedDatabaseStaysRefusedWhileTheListGrows(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := refusingThird(t)
		overwrite(t, nodes[0], 90)
		n.wantUntouched(50)
		overwrite(t, nodes[0], 3000)
		dropped(t, nodes[0], 1024)
		n.wantUntouched(50)
		for _, part := range []string{datadir.Database, datadir.Identity} { // a new store would not know of the refusal
			n.garble(part)
			n.wantUntouched(50)
		}
		n.kept = &kept{}
		n.wantRebuilt()
		agree(t, nodes, 3100)
	})
}

func TestTheRightDatabaseMayReachARefusedPosition(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := refusingThird(t)
		n.start()
		overwrite(t, n, 40)
		wantRestarted(t, n, n.kept, 0)
		agree(t, nodes, 50)
	})
}

func TestOnlyAnAcceptedStartEndsARefusal(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := refusingThird(t)
		overwrite(t, nodes[0], 90)
		stopAll(nodes[:2])
		n.kept = &kept{position: 70}
		n.start() // it waits for a majority
		n.stop()
		startAll(nodes[:2])
		n.wantUntouched(50)
	})
}

func TestARestoredStoreDemandsAnEmptyDatabase(t *testing.T) {
	t.Parallel()
	for name, count := range map[string]int{"commands": 20, "an image": 3000} {
		t.Run(name, simulated(func(t *testing.T) {
			n := startKept(t, count)
			restoreGroup(t, n, "restored")
			for _, position := range []int{count + 1, 1, count} {
				n.wantUntouched(uint64(position))
			}
			n.wantMachineRefused("needs an empty database")
			n.kept = &kept{}
			n.start()
			n.crash() // the demand must not return
			n.start()
			agree(t, []*testNode{n}, uint64(count))
		}))
	}
}

func TestARefusalCountsForItsOwnStoreOrIfItIsDamaged(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startKept(t, 3)
		n.stop()
		n.wantUntouched(50)
		path := filepath.Join(n.options.Dir, refusedFile)
		refusal, err := os.ReadFile(path)
		must(t, err)
		for _, damaged := range [][]byte{nil, refusal[:len(refusal)/2]} {
			must(t, os.WriteFile(path, damaged, 0o600))
			n.wantUntouched(2)
		}

		// The error suggests to begin a cluster with the database.
		must(t, errors.Join(os.RemoveAll(n.options.Dir), os.MkdirAll(n.options.Dir, 0o700), os.WriteFile(path, refusal, 0o600)))
		n.options.Preloaded = true
		n.startPositioned(&positioned{kept{position: 50}})
		propose(t, n, "a")
	})
}

func TestARefusalThatCannotBeReadStopsOnlyADurableMachine(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startKept(t, 3)
		n.stop()
		must(t, os.Symlink(refusedFile, filepath.Join(n.options.Dir, refusedFile)))
		if err := n.tryStart(); !errors.Is(err, syscall.ELOOP) {
			t.Fatalf("Start: %v", err)
		}
		n.kept = nil
		n.start()
		agree(t, []*testNode{n}, 3)
	})
}
