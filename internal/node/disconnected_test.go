// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"slices"
	"testing"
	"time"

	"paxos/internal/lab/testutil/size"
	"paxos/protocol"
)

// led starts n servers and returns the leader and the others.
func (w *manualCluster) led(n int) (leader *manualHost, others []*manualHost) {
	all := w.servers(n)
	w.appendAll(numbered("before", 30))
	i := slices.IndexFunc(all, func(h *manualHost) bool { return h.process.Leads() })
	return all[i], slices.Concat(all[:i], all[i+1:])
}

// candidacies returns the number of ballots used.
func candidacies(all []*manualHost) (n uint64) {
	for _, h := range all {
		n += h.process.loop.machine.Proposer.Stats().Candidacies
	}
	return n
}

// expectNoElection checks that the leader still leads
// and that the number of ballots used has not changed.
func (w *manualCluster) expectNoElection(leader *manualHost, before uint64) {
	w.t.Helper()
	if after := candidacies(w.hosts); after != before || !leader.process.Leads() {
		w.t.Errorf("seed %d: %d new ballots, leader still leads: %v", w.seed, after-before, leader.process.Leads())
	}
}

func TestALeaderWhoseConnectionsEndIsReplacedWithinAFifthOfASecond(t *testing.T) {
	for seed := range uint64(20) {
		w := newManualCluster(t, seed, 3)
		leader, others := w.led(3)
		w.pass(time.Duration(w.rng.Int64N(int64(100 * time.Millisecond))))
		began := w.now
		leader.crash()
		leader.hangUp(others...)
		w.appendAll([]string{"after"})
		if took := w.now.Sub(began); took > 200*time.Millisecond {
			t.Errorf("seed %d: the next value took %v", seed, took)
		}
	}
}

// Without a message from the new leader, the client's back-off would add up to 180 ms.
func TestAMulticastClientIsAnsweredAsSoonAsANewLeaderExists(t *testing.T) {
	for seed := range uint64(20 / size.Stride(5)) {
		w := newManualCluster(t, seed, 3)
		for id := protocol.NodeID(1); id <= 3; id++ {
			w.host(protocol.RoleAcceptor, id).start()
		}
		leader := w.host(protocol.RoleProposer, 1).start()
		c := w.client(1, []string{"before"})
		w.until("the first value is acknowledged", func() bool { return c.core.Acked() == 1 })
		standby := w.host(protocol.RoleProposer, 2).start()
		w.until("the standby has caught up", func() bool { return standby.process.List().Length() == 1 })
		leader.crash()
		c.values = payloads("after")
		if err := c.turn(); err != nil {
			t.Fatal(err)
		}
		w.until("the standby leads", standby.process.Leads)
		began := w.now
		w.until("the next value is acknowledged", func() bool { return c.core.Acked() == 2 })
		if took := w.now.Sub(began); took > 30*time.Millisecond {
			t.Errorf("seed %d: the value took %v after the election", seed, took)
		}
	}
}

func TestAConnectionThatBreaksWhileTheLeaderLivesCostsNoElection(t *testing.T) {
	for seed := range uint64(20) {
		w := newManualCluster(t, seed, 3)
		leader, others := w.led(3)
		before := candidacies(w.hosts)
		for range 20 {
			leader.hangUp(others[0])
			w.pass(time.Duration(w.rng.Int64N(int64(200 * time.Millisecond))))
			leader.hangUp(others...) // all of them, but heartbeats resume in time
			w.pass(time.Duration(w.rng.Int64N(int64(200 * time.Millisecond))))
		}
		w.expectNoElection(leader, before)
	}
}

func TestACommandLostWithAConnectionIsSentAgainWhenTheLeaderReturns(t *testing.T) {
	for seed := range uint64(10) {
		w := newManualCluster(t, seed, 3)
		leader, others := w.led(3)
		follower := others[0]
		leader.wire.deaf, follower.wire.deaf = follower.wire, leader.wire
		call := follower.process.Append(payloads("lost"))
		leader.hangUp(follower)
		w.pass(time.Second + time.Duration(w.rng.Int64N(int64(time.Second))))
		leader.wire.deaf, follower.wire.deaf = nil, nil
		w.until("the leader returns", func() bool { return follower.process.Leader() == leader.peer.ID })
		if w.pass(10 * time.Millisecond); !call.Done() || call.Err() != nil {
			t.Errorf("seed %d: the command waits for a timeout, or has failed: %v", seed, call.Err())
		}
	}
}

// A server that no longer hears from the leader repeatedly asks the
// others for their support. They still hear from the leader and refuse.
func TestAServerThatAloneIsCutOffFromTheLeaderDeposesNobody(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, others := w.led(3)
	before := candidacies(w.hosts)
	leader.wire.deaf = others[0].wire
	leader.hangUp(others[0])
	w.pass(5 * time.Second)
	w.expectNoElection(leader, before)
}

// A host that suspends its virtual machines, or a slow disk, can stop processes for longer than an
// election timeout. If all processes were stopped together, the leader did not miss a heartbeat.
// With the race detector, there are 4 runs, because each of them uses one goroutine.
func TestServersThatWereSuspendedTogetherKeepTheirLeader(t *testing.T) {
	for seed := range uint64(20 / size.Stride(5)) {
		w := newManualCluster(t, seed, 3)
		w.quiet = true
		leader, _ := w.led(3)
		before := candidacies(w.hosts)
		for range 10 {
			w.now = w.now.Add(time.Duration(w.rng.Int64N(int64(20 * time.Second))))
			w.pass(time.Second)
		}
		w.expectNoElection(leader, before)
	}
}
