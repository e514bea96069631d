package engine

import (
	"testing"

	"paxos/internal/folder/datadir"
)

// needingTheFirstCommand returns a cluster and its stopped node. The machine of that
// node had to begin with an image, and its rebuilt store will begin with the first command.
func needingTheFirstCommand(t *testing.T, commands int) ([]*testNode, *testNode) {
	nodes := newNodes(t, 3)
	n := often(nodes[2:])[0] // the others keep all commands
	startRebuilding(t, nodes, commands)
	dropped(t, n, 1024)
	n.stop()
	n.moveFolder()
	n.start()
	n.stop()
	n.garble(datadir.Database)
	return nodes, n
}

func TestAMachineThatHadToBeginWithAnImageNeverGetsTheFirstCommand(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := needingTheFirstCommand(t, 3000)
		n.wantMachineRefused("pass a new machine, or restart the process")
		n.start()
		agree(t, nodes, 3000)
	})
}

func TestANewMachineAfterARebuildHasItsOwnInitialState(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := needingTheFirstCommand(t, 3000)
		n.start()
		agree(t, nodes, 3000)
		n.stop()
		n.garble(datadir.Database)
		must(t, n.startWithOptions()) // the same machine, which is reset
		agree(t, nodes, 3000)
	})
}
