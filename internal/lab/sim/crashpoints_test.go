package sim

import "testing"

func TestThePowerFailsInEveryDurableStep(t *testing.T) {
	t.Parallel()
	var events [][]string
	for _, p := range crashPoints {
		events = append(events, []string{p.count()})
	}
	mustHappen(t, ShapeStorage, events, 8, 1, 3, 7, 11, 30, 83)
}
