package engine

import (
	"errors"
	"testing"
)

func TestPreloadedRefusesTheStoreOfATrialStart(t *testing.T) {
	n := startCluster(t, 1)[0]
	propose(t, n, "trial")
	n.stop()
	n.options.Preloaded = true
	for _, n.options.Init = range []bool{true, false} {
		if err := n.tryStart(); !errors.Is(err, ErrWrongStore) {
			t.Fatalf("with Init %v: %v", n.options.Init, err)
		}
	}
	n.options.Preloaded = false
	n.start()
	agree(t, []*testNode{n}, 1)
}

func TestAllNodesOfAPreloadedClusterMayKeepTheOption(t *testing.T) {
	loaded := &registers{}
	loaded.Apply([]byte("loaded"))
	first := startAnywhere(t, loaded, Options{Init: true, Preloaded: true})
	late := startAnywhere(t, &registers{}, Options{Peers: []string{first.Address()}, JoinLater: true, Preloaded: true})
	must(t, first.AddMember(patient(t), late.Address()))
	propose(t, late, "later")
	nodes := []*testNode{first, late}
	stopAll(nodes)
	startAll(nodes)
	agree(t, nodes, 2)
}
