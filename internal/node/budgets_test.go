package node

import (
	"bytes"
	"testing"

	"paxos/internal/transport/multicast"
)

// fill appends count entries of 1 KiB.
func fill(t *testing.T, s *Server, count int) {
	t.Helper()
	for range count {
		if _, err := s.Append(longContext(t), [][]byte{bytes.Repeat([]byte("x"), 1024)}); err != nil {
			t.Fatal(err)
		}
	}
}

// The number of stored votes is bounded, and only a checkpoint frees them. One
// must start before the limit is reached, however large CheckpointBytes is.
func TestACheckpointComesBeforeThereIsNoRoomForVotes(t *testing.T) {
	for name, b := range map[string]Budgets{"bytes": {Votes: 32 << 10}, "count": {Open: 32}} {
		t.Run(name, func(t *testing.T) {
			c := newTestCluster(t, 1)
			c.tune = func(o *Options) { o.CheckpointBytes, o.Budgets = 1<<30, b }
			fill(t, c.startServer(1), 100)
		})
	}
}

// At any time, the other servers have the missed entries in memory or in their checkpoints.
func TestWhoWasAwayCatchesUpThoughNothingNewIsDecided(t *testing.T) {
	c := newTestCluster(t, 3)
	c.tune = func(o *Options) { o.CheckpointBytes, o.Budgets.Cache = 1<<30, 16<<10 }
	all := c.startServers()
	fill(t, all[0], 1)
	must(t, all[2].Stop())
	fill(t, all[0], 60)
	back := c.startServer(3)
	until(t, "the restarted server has caught up", func() bool { return back.View().Length() >= 61 })
}

// A leader lets an acceptor fall behind by up to one receive window. An acceptor
// that loses these messages must be able to recover without a checkpoint.
func TestPeersKeepWhatASlowAcceptorMayLack(t *testing.T) {
	if cache := (Budgets{}).withDefaults().Cache; cache < multicast.DefaultBuffer {
		t.Errorf("%d bytes of decisions are kept, less than a receive window of %d", cache, multicast.DefaultBuffer)
	}
}
