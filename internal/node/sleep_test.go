// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"testing"
	"time"

	"paxos/internal/transport"
	"paxos/protocol"
)

func TestAClusterSleepsWithALearnerThatAnswersButNotWithoutIt(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	servers := w.servers(3)
	w.appendAll(numbered("before", 3))
	added := servers[0].process.AddMemberAs("learner:1", protocol.KindLearner)
	w.until("the learner is added", added.Done)
	if added.Err() != nil {
		t.Fatal(added.Err())
	}
	leader, _ := leaders(servers)
	settled := func() bool { return leader.process.loop.machine.Activity(noHost{}.Absent) == transport.Settled }
	staysAwake := func() {
		t.Helper()
		w.pass(time.Second) // answers to earlier heartbeats do not count
		for end := w.now.Add(time.Second); w.now < end; w.step() {
			if settled() {
				t.Fatal("the cluster may sleep without its learner")
			}
		}
	}
	staysAwake()

	learner := w.host(protocol.RoleServer, 4).start()
	w.until("the cluster may sleep", settled)
	if a := learner.process.loop.machine.Activity(noHost{}.Absent); a != transport.Idle || learner.process.List().Length() != 3 {
		t.Errorf("the learner has %d of 3 entries, and the activity %d, want %d", learner.process.List().Length(), a, transport.Idle)
	}

	learner.crash()
	staysAwake()
	learner.wire.in = nil // a host that is down receives nothing
	learner.start()
	w.until("the cluster may sleep again", settled)
}

// The clock of a sleeping server stands still, and it has no deadlines.
func TestAServerStaysAwakeUntilItsPolicyIsFulfilled(t *testing.T) {
	for _, policy := range []protocol.Retention{{MaxAgeSeconds: 3}, {MaxBytes: 1}, {MaxEntries: 1}} {
		w := newManualCluster(t, 1, 1)
		w.quiet = true
		p := w.servers(1)[0].process
		w.until("the policy is set", p.SetRetention(policy).Done)
		for range 3 {
			w.appendAll(numbered("v", 500))
		}
		w.until("the server may sleep", func() bool { return p.server.activity() == transport.Settled })
		if first, kept := p.List().Front().First, p.Images().Kept; first < 1499 || kept != 1 {
			t.Errorf("%+v: it may sleep with the values from %d on, and the chunks from %d on", policy, first, kept)
		}
	}
}

func TestAServerStaysAwakeUntilAHeldChunkIsDeleted(t *testing.T) {
	w := newManualCluster(t, 1, 1)
	w.quiet = true
	p := w.servers(1)[0].process
	for range 3 {
		w.appendAll(numbered("v", 500))
	}
	hold := p.HoldImage()
	must(t, w.await(p.TrimList(1500)))
	w.pass(4500 * time.Millisecond)
	hold.Release()
	w.until("the server may sleep", func() bool { return p.server.activity() == transport.Settled })
	if chunk, err := p.Chunk(0); chunk != nil || err != nil {
		t.Errorf("it may sleep with a trimmed chunk of %d bytes: %v", len(chunk), err)
	}
}
