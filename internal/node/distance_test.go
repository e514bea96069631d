// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/protocol"
)

// roundTrip is that of distantServers. All times in this file are simulated.
const roundTrip = 100 * time.Millisecond

// distantServers starts three servers with the default budgets, each of which has an open session.
func distantServers(t *testing.T) (w *manualCluster, leader, follower *manualHost) {
	w = newManualCluster(t, 1, 3)
	w.quiet, w.ordered, w.far = true, true, roundTrip/2
	for id := range protocol.NodeID(3) {
		h := w.host(protocol.RoleServer, id+1)
		h.tune = func(o *Options, _ *Env) { o.Budgets, o.CheckpointBytes = Budgets{}, 0 }
		h.start()
	}
	w.appendAll(numbered("first", 9))
	leader, follower = leaders(w.hosts)
	return w, leader, follower
}

// slowest begins a call several times in each round trip, and returns the longest time that one has taken, in round trips.
func (w *manualCluster) slowest(begin func() *Call) float64 {
	began, longest := map[*Call]protocol.Time{}, time.Duration(0)
	for started := 0; started < 50 || len(began) > 0; {
		if started++; started <= 50 {
			began[begin()] = w.now
		}
		next := w.now.Add(roundTrip / 10)
		w.until("it is time for the next call", func() bool {
			for c, at := range began {
				if c.Done() {
					must(w.t, c.Err())
					longest = max(longest, w.now.Sub(at))
					delete(began, c)
				}
			}
			return w.now >= next
		})
	}
	return float64(longest) / float64(roundTrip)
}

func TestACallDoesNotWaitForTheRoundTripOfTheOneBefore(t *testing.T) {
	w, leader, follower := distantServers(t)
	write := func(h *manualHost) func() *Call { return func() *Call { return h.process.Append(payloads("v")) } }
	for _, c := range []struct {
		name  string
		begin func() *Call
		most  float64
	}{
		{"a write at the leader", write(leader), 1.2},
		{"a write at a follower", write(follower), 1.2},
		{"a read at the leader", leader.process.Read, 1.2},
		{"a read at a follower", follower.process.Read, 2.2},
	} {
		if took := w.slowest(c.begin); took > c.most {
			t.Errorf("%s has taken %.2f round trips, want at most %.1f", c.name, took, c.most)
		}
	}
}

func TestAServerHasMoreThanASessionsWindowInFlight(t *testing.T) {
	w, leader, follower := distantServers(t)
	values, before := numbered("", 4*protocol.SessionWindow), follower.entries()
	began, call := w.now, follower.process.Append(payloads(values...))
	must(t, w.await(call))
	if took := w.now.Sub(began); took > 2*roundTrip {
		t.Errorf("four windows have taken %v", took)
	}
	for i, p := range call.Placed() {
		if p.Index != uint64(len(before)+i) {
			t.Fatalf("command %d has index %d", i, p.Index)
		}
	}
	if !slices.Equal(follower.entries(), append(before, values...)) || leader.process.loop.machine.Proposer.Stats().Dropped > 0 {
		t.Error("the list has other values, or the leader has dropped commands")
	}
}

// All servers together exceed what one may have in flight.
func TestTheLeaderDropsNothingOfServersThatWriteAtOnce(t *testing.T) {
	w, leader, _ := distantServers(t)
	var calls []*Call
	for _, h := range w.hosts {
		calls = append(calls, h.process.Append(payloads(numbered(strings.Repeat("x", 700), 3000)...)))
	}
	for _, c := range calls {
		must(t, w.await(c))
	}
	if dropped := leader.process.loop.machine.Proposer.Stats().Dropped; dropped > 0 {
		t.Errorf("the leader has dropped %d runs", dropped)
	}
}
