package engine

import (
	"path/filepath"
	"testing"

	"paxos/internal/folder/rebuilds"
)

func TestASecondStartOfARunningGroupLeavesItsClaimToSpace(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts, nodes, o := startRebuildingGroup(t)
		h, running := hosts[2], nodes[2].Engine
		const size = 1 << 30
		volumeOf(h.options.Dir).Resize(size)
		must(t, running.rebuilder.claimRoom(size/2))
		if _, err := h.Start(patient(t), "g", &registers{}, o); err == nil {
			t.Fatal("the group runs twice")
		}
		other := h.claims.New(filepath.Join(h.options.Dir, "other"))
		wantError(t, other.Set(size/2, rebuilds.Reserve{}), rebuilds.ErrNoRoom)
		must(t, running.Stop())
		must(t, other.Set(size/2, rebuilds.Reserve{}))
	})
}
