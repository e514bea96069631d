package apply

import "testing"

// The optional methods of a machine.
type (
	position  struct{}
	appliesAt struct{}
	batches   struct{}
)

func (position) Applied() uint64             { return 7 }
func (appliesAt) ApplyAt(uint64, []byte) any { return nil }
func (batches) ApplyBatch([]Entry)           {}

// A stored state that is not recognized as one would get its commands again at each start.
func TestAMachineIsDurableIfItHasAPositionAndLearnsTheIndexes(t *testing.T) {
	type counter struct {
		Basic
		position
	}
	type batcher struct {
		Basic
		batches
	}
	type durable struct {
		counter
		appliesAt
	}
	type durableBatcher struct {
		counter
		batches
	}
	for m, want := range map[Basic]bool{counter{}: false, batcher{}: false, durable{}: true, durableBatcher{}: true} {
		if got := Resolve[Snapshot, Entry](m).Applied != nil; got != want {
			t.Errorf("%T is durable: %t, want %t", m, got, want)
		}
	}
}
