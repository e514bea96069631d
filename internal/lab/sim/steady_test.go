package sim

import (
	"testing"

	"paxos/internal/lab/testutil/size"
)

func TestLatencyReturnsToNormalAfterAHiccup(t *testing.T) {
	for seed := range uint64(size.Pick(3, 40)) {
		sound(t, Options{Seed: seed, Shape: ShapeHiccup})
	}
}

func TestALeaderHandsOverOnlyIfItIsSlowerThanTheOthers(t *testing.T) {
	for seed := range uint64(size.Pick(3, 20)) {
		sound(t, Options{Seed: seed, Shape: ShapeLimp})
	}
}

func TestTheSeedsPickSteadyRuns(t *testing.T) {
	seen := map[features]bool{}
	for seed := range uint64(2000) {
		var p plan
		p.drawSteady(emptyWorld(Options{Seed: seed}).random("steady plan"), &Options{})
		if p.steady() {
			seen[p.features] = true
		}
	}
	if len(seen) != 6 { // for roles and servers: limp, and hiccup with and without trims
		t.Errorf("the seeds pick %+v", seen)
	}
}
