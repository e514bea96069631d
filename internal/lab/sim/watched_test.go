package sim

import (
	"slices"
	"testing"
	"time"

	"paxos/internal/lab/testutil/size"
	"paxos/internal/node"
)

func TestWatchedServersCompareTheirStatesAndClaimTheLeadership(t *testing.T) {
	t.Parallel()
	missing := size.FirstWithRace(1, []string{"states compared by servers", "claims of the leadership"})
	for seed := uint64(1); seed <= 100 && len(missing) > 0; seed++ {
		counts := sound(t, Options{Seed: seed, Shape: ShapeWatched}).Counts
		missing = slices.DeleteFunc(missing, func(what string) bool { return counts[what] > 0 })
	}
	if len(missing) > 0 {
		t.Errorf("never happened: %q", missing)
	}
}

func TestRolesDetectClosedPorts(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= 100; seed++ {
		if sound(t, Options{Seed: seed, Shape: ShapeRoles}).Counts["closed ports detected"] > 0 {
			return
		}
	}
	t.Error("it never happened")
}

// busyCluster returns three list servers, or three acceptors with several proposers. They have
// the program's timing and a steady load, without faults.
func busyCluster(shape string) *world {
	for seed := uint64(1); ; seed++ {
		w := newWorld(Options{Seed: seed, Shape: shape, Faults: []string{}})
		if w.plan.acceptors == 3 && (shape == ShapeServers || w.plan.proposers > 1) {
			w.plan.timing, w.plan.think, w.plan.fsync = node.Timing{}, 200*time.Millisecond, time.Millisecond
			return w
		}
	}
}

// electionsWithPauses returns the number of elections during a time in which one process after the
// other stops for a moment, as processes do on a busy machine: a random one about every 1.1 s.
func electionsWithPauses(t *testing.T, shape string, pause, end time.Duration) int {
	w := busyCluster(shape)
	rng, pauses := w.random("pauses"), 0
	var next func()
	next = func() {
		h := w.hosts[rng.IntN(len(w.hosts))]
		h.paused = w.now + pause
		pauses++
		w.later(pause+100*time.Millisecond+time.Duration(rng.Int64N(int64(2*time.Second))), next)
	}
	w.begin()
	for w.now < 10*time.Second {
		w.step()
	}
	first := w.tally.elections
	next()
	for w.now < end {
		w.step()
	}
	if first == 0 || pauses < int(end/(4*time.Second)) || w.tally.applied < pauses {
		t.Fatalf("%d elections before the pauses, %d pauses, %d values applied", first, pauses, w.tally.applied)
	}
	return w.tally.elections - first
}

func TestAnHourOfLoadWithPausesOf200MillisecondsCostsNoElection(t *testing.T) {
	t.Parallel()
	end := size.Among(3*time.Minute, 10*time.Minute, time.Hour)
	for _, shape := range []string{ShapeServers, ShapeRoles} {
		t.Run(shape, func(t *testing.T) {
			t.Parallel()
			if n := electionsWithPauses(t, shape, 200*time.Millisecond, end); n > 0 {
				t.Errorf("%d elections", n)
			}
		})
	}
}

func TestPausesLongerThanTheElectionTimeoutCostElections(t *testing.T) {
	t.Parallel()
	for _, shape := range []string{ShapeServers, ShapeRoles} {
		if n := electionsWithPauses(t, shape, 900*time.Millisecond, time.Minute); n == 0 {
			t.Errorf("%s: no election, so the test with shorter pauses cannot fail", shape)
		}
	}
}
