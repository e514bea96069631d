package engine

import (
	"errors"
	"os"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/rebuilds"
)

// linkLog replaces the log of a node by a link to it, and returns the function that undoes this.
func (n *testNode) linkLog() (undo func()) {
	log, target := n.path(datadir.Log), n.path("volume")
	must(n.t, errors.Join(os.Rename(log, target), os.Symlink(target, log)))
	return func() { must(n.t, errors.Join(os.Remove(log), os.Rename(target, log))) }
}

func TestAStoreThatCannotBeMovedKeepsItsMember(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := stoppedThird(t)
		undo := n.linkLog()
		n.garble(datadir.Database)
		err := n.tryStart()
		wantError(t, err, rebuilds.ErrUnmovable, "not rebuilt", "is a symbolic link")
		wantError(t, err, ErrDamaged)
		wantThirdMember(t, nodes[0], 3)
		undo()
		n.wantRebuilt()
	})
}

func TestARunningNodeWhoseStoreCannotBeMovedKeepsRunning(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := stoppedThird(t)
		nodes[1].stop() // so the rebuild has to wait, and the store opens
		n.mark(datadir.Failed)
		log := n.recordLog()
		n.start()
		n.linkLog()
		nodes[1].start()
		eventually(t, "the refusal is logged", func() bool { return strings.Contains(log.String(), "is a symbolic link") })
		wantThirdMember(t, n, 3)
	})
}
