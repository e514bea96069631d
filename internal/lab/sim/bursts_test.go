package sim

import (
	"slices"
	"testing"

	"paxos/internal/lab/fault"
	"paxos/internal/lab/testutil/size"
)

func TestBurstsMeetFaultsAndOtherFeatures(t *testing.T) {
	faults := []string{fault.Crash, fault.Restart, fault.Partition, fault.Transfer, fault.Members}
	var missing []string
	for _, kind := range faults {
		missing = append(missing, "bursts hit by "+kind)
	}
	missing = append(missing, ShapeImages, "witness checkpoints", ShapeHosts)
	missing = missing[:size.Pick(1, len(missing))]
	for seed := uint64(0); seed < 1000 && len(missing) > 0; seed++ {
		o := Options{Seed: seed, Faults: faults}
		if !newWorld(o).plan.bursts {
			continue
		}
		r := sound(t, o)
		missing = slices.DeleteFunc(missing, func(what string) bool {
			hasFeature := r.Shape == what || slices.Contains(r.Features, what)
			return r.Counts["votes in bursts"] > 0 && (hasFeature || r.Counts[what] > 0)
		})
	}
	if len(missing) > 0 {
		t.Errorf("in no run with a burst: %q", missing)
	}
}
