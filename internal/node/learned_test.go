// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/transport"
	"paxos/protocol"
	"paxos/storage"
)

// smallRoles returns an acceptor, a proposer and a learner with the usual limits, which a short list never reaches.
func smallRoles(t *testing.T) *manualCluster {
	w := newManualCluster(t, 1, 1)
	w.quiet = true
	for _, role := range []protocol.Role{protocol.RoleAcceptor, protocol.RoleProposer, protocol.RoleLearner} {
		h := w.host(role, 1)
		h.tune = func(o *Options, _ *Env) { o.CheckpointBytes, o.LogBytes, o.Budgets = 0, 0, Budgets{} }
		h.start()
	}
	return w
}

// learn submits values, and waits until all running processes have applied them.
func (w *manualCluster) learn(values ...string) {
	length := w.hosts[0].process.List().Length() + uint64(len(values))
	w.client(protocol.NodeID(len(w.clients)+1), values)
	w.until("all have the values", func() bool {
		return !slices.ContainsFunc(w.hosts, func(h *manualHost) bool { return h.process != nil && h.process.List().Length() < length })
	})
}

func (w *manualCluster) storeStats() (all []storage.Stats) {
	for _, h := range w.hosts {
		all = append(all, h.process.loop.store.Stats())
	}
	return all
}

func TestWhatAProcessHasLearnedIsInItsStoreAfterASecond(t *testing.T) {
	w := smallRoles(t)
	var want []string
	for _, values := range [][]string{{"a", "b", "c"}, numbered("v", 3000), {"d"}} {
		w.learn(values...)
		want = append(want, values...)
		w.pass(time.Second)
		for _, h := range w.hosts {
			h.crash()
			h.start() // it has had no turn, so nothing is from a peer
			if got := h.process.List().Length(); got != uint64(len(want)) {
				t.Fatalf("%v has %d of %d values", h.peer, got, len(want))
			}
			if h.peer.Role != protocol.RoleProposer && !slices.Equal(h.entries(), want) {
				t.Fatalf("%v has other values", h.peer)
			}
		}
	}
}

func TestAProcessWithNothingNewWritesNothing(t *testing.T) {
	w := smallRoles(t)
	w.learn("a", "b", "c")
	w.pass(time.Second)
	w.hosts[2].crash()
	w.hosts[2].start()
	before := w.storeStats()
	w.pass(time.Minute)
	for n, after := range w.storeStats() {
		if after.Log.Commits != before[n].Log.Commits || after.Transactions != before[n].Transactions {
			t.Errorf("%v: %+v, and a minute later %+v", w.hosts[n].peer, before[n], after)
		}
	}
}

func TestATrickleWritesEachValueOnceAndNoHead(t *testing.T) {
	const count, size = 20, 1000
	w := smallRoles(t)
	for range count {
		w.learn(strings.Repeat("x", size))
		w.pass(time.Second)
	}
	for n, st := range w.storeStats() {
		if st.Checkpoints > 0 || st.Log.Bytes < count*size || st.Log.Bytes >= 2*count*size {
			t.Errorf("%v: %+v", w.hosts[n].peer, st)
		}
	}
}

func TestAGroupStaysAwakeUntilItsDecisionsAreRecorded(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, others := w.led(3)
	leads, follows := &sleepy{wire: leader.wire}, &sleepy{wire: others[0].wire}
	leader.process.server.sleeper = leads
	others[0].process.server.sleeper = follows
	w.pass(5 * time.Second)
	w.appendAll([]string{"a"})
	if w.pass(100 * time.Millisecond); follows.last != transport.Busy {
		t.Errorf("before the record, a follower has the activity %d", follows.last)
	}
	w.until("the leader may sleep", func() bool { return leads.last == transport.Settled })
	if leader.process.loop.machine.RecordDeadline() != 0 {
		t.Error("the leader may sleep before the record")
	}
	w.until("the follower may sleep", func() bool { return follows.last == transport.Idle })
}

func TestDecisionsDoNotPileUpBeforeADiskThatHangs(t *testing.T) {
	w := smallRoles(t)
	learner := w.hosts[2]
	w.learn("first")
	w.pass(time.Second)
	learner.commit = w.now.Add(time.Minute)
	for range 10 {
		w.learn("a")
		w.pass(time.Second)
	}
	if records, _ := learner.process.loop.disk.Waiting(); records != 2 { // a session and its value
		t.Errorf("%d records wait", records)
	}
	w.until("the store has all", func() bool { return learner.process.loop.store.Learned() == learner.process.Applied() })
}

func TestADecisionOfALaterReleaseFailsTheStart(t *testing.T) {
	learner := smallRoles(t).hosts[2]
	var b storage.Batch
	b.Add(&protocol.Learned{Decision: protocol.Decision{Instance: 1, Value: protocol.Value{99}}})
	must(t, learner.process.loop.store.Commit(&b))
	learner.crash()
	if err := learner.open(); !errors.Is(err, protocol.ErrUnknownCommand) {
		t.Errorf("%v, and a stop before the first turn would skip the command for ever", err)
	}
}
