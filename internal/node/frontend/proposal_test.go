package frontend

import "testing"

// Rule 8: many commands may wait for a machine that hangs.
func TestAProposalWithAPlaceKeepsNoLargePayload(t *testing.T) {
	for _, size := range []int{1, keptPayload, keptPayload + 1, 4096} {
		p, pending := PlacedAt(7, make([]byte, size))
		others, placed := TakePlaced([]*Call{&p.call}, nil)
		if len(others) != 0 || len(placed) != 1 || placed[0] != p {
			t.Fatalf("%d placed, %d others", len(placed), len(others))
		}
		if kept := cap(p.payload[0]); kept > keptPayload {
			t.Errorf("waiting command of %d bytes keeps %d in memory", size, kept)
		}
		p.Finish(size)
		if result, err := pending.Wait(t.Context()); result != size || err != nil {
			t.Errorf("the result is %v, %v", result, err)
		}
	}
}
