package apply

import "testing"

// Recovery rounds the index of an image up if the list of a backup is behind the image.
func TestAnImageMayCountAFewMoreCommands(t *testing.T) {
	for _, c := range []struct {
		applied, index uint64
		ok             bool
	}{{3150, 3150, true}, {3150, 4096, true}, {0, 4096, true}, {3072, 4096, false}, {3150, 4000, false}, {5000, 4096, false}} {
		r := New(Options{Machine: Machine{Applied: func() uint64 { return c.applied }}})
		if err := r.checkRestored(c.index, 0); (err == nil) != c.ok {
			t.Errorf("position %d after an image of %d commands: %v", c.applied, c.index, err)
		}
	}
}

func TestAnImageBeyondTheLastCommandNeedsTheRecordedPosition(t *testing.T) {
	for applied, ok := range map[uint64]bool{6: false, 7: true, 8: false} {
		r := New(Options{Machine: Machine{Applied: func() uint64 { return applied }}})
		if err := r.checkRestored(4096, 7); (err == nil) != ok {
			t.Errorf("position %d: %v", applied, err)
		}
	}
}
