package sim

import (
	"slices"
	"testing"

	"paxos/internal/lab/testutil/size"
)

func TestMembersOfAllKindsTakePart(t *testing.T) {
	missing := []string{"members added", "members promoted", "witness checkpoints"}
	for seed := range uint64(20) {
		r := sound(t, Options{Seed: seed, Shape: ShapeKinds})
		missing = slices.DeleteFunc(missing, func(what string) bool { return r.Counts[what] > 0 })
		if size.Small() && len(missing) == 0 {
			return
		}
	}
	if len(missing) > 0 {
		t.Errorf("never happened: %q", missing)
	}
}
