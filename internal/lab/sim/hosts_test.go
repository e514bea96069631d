package sim

import "testing"

// Without faults, only the start, the claims of servers with a higher priority, of which there are
// three, and the restart of all servers at the end lead to elections.
func TestIdleServersSleepWithoutAnElection(t *testing.T) {
	sleeps := 0
	for seed := range uint64(5) {
		r := sound(t, Options{Seed: seed, Shape: ShapeHosts, Steps: 5000, Faults: []string{}})
		sleeps += r.Counts["sleeps"]
		if n := r.Counts["elections"]; n > 2*r.Acceptors+6 {
			t.Errorf("seed %d: %d elections of %d servers, and %d sleeps", seed, n, r.Acceptors, r.Counts["sleeps"])
		}
	}
	if sleeps < 5 {
		t.Errorf("only %d sleeps", sleeps)
	}
}

func TestServersThatSleepSurviveAllFaults(t *testing.T) {
	sleeps, values := 0, 0
	for seed := range uint64(10) {
		r := sound(t, Options{Seed: seed, Shape: ShapeHosts, Steps: 5000})
		sleeps, values = sleeps+r.Counts["sleeps"], values+r.Counts["values of further groups"]
	}
	if sleeps == 0 || values < 100 {
		t.Errorf("%d sleeps, and %d values of further groups", sleeps, values)
	}
}

func TestAFurtherGroupThatLosesAValueIsFound(t *testing.T) {
	w := newWorld(Options{Seed: 1, Shape: ShapeHosts, Steps: 2000, Faults: []string{}})
	if failure := w.run(); failure != nil {
		t.Fatal(failure)
	}
	h := w.hosts[0]
	h.disk.acknowledged[1] = h.neighbours[1].process.List().Length() + 1
	h.crash()
	h.start()
	if failure := attempt(w, w.checkNeighbours); failure == nil || failure.Check != checkDurability {
		t.Errorf("%v, want a failure of %s", failure, checkDurability)
	}
}
