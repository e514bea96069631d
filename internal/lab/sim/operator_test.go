package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"paxos/protocol"
)

// Otherwise it could go on to remove the last voter, and wait for ever for another server to ask.
func TestTheOperatorRemembersARemovalWhileAllServersAreDown(t *testing.T) {
	var w *world
	for seed := uint64(1); w == nil || len(w.roles(protocol.RoleServer)) < 3; seed++ {
		w = newWorld(Options{Seed: seed, Shape: ShapeServers, Faults: []string{}})
	}
	failure := attempt(w, func() {
		w.begin()
		pass(w, 2*time.Second)
		o := &w.operator
		removed := w.members().Voters[0].ID
		o.change = &memberChange{id: removed}
		o.rng = rand.New(rand.NewPCG(1, 2))
		o.poll()
		for end := w.now + time.Minute; o.busy() && w.now < end; {
			w.step()
		}
		for _, h := range w.roles(protocol.RoleServer) {
			h.stop()
		}
		if m := w.members(); protocol.HasMember(m.Voters, removed) {
			t.Errorf("member %v is still among %v", removed, m.Voters)
		}
	})
	if failure != nil {
		t.Fatal(failure)
	}
}
