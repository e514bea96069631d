package sim

import "testing"

func TestAQuietClientContinuesAfterACrowd(t *testing.T) {
	for seed := range uint64(200) {
		o := Options{Seed: seed, Shape: ShapeRoles}
		meetsCrowd := newWorld(o).work.clients[0].(*rolesClient).waves > 0
		if meetsCrowd && sound(t, o).Counts["clients that continued in a new session"] > 0 {
			return
		}
	}
	t.Error("no client continued in a new session")
}
