package size

import "testing"

func TestTheVariableSelectsTheSize(t *testing.T) {
	for value, want := range map[string]int{"": 7, "small": 7, "full": 1} {
		t.Setenv("TEST_SIZE", value)
		if got := Stride(7); got != want {
			t.Errorf("TEST_SIZE=%s: stride %d, want %d", value, got, want)
		}
	}
}

func TestAnUnknownSizeIsRefused(t *testing.T) {
	t.Setenv("TEST_SIZE", "ful")
	defer func() {
		if recover() == nil {
			t.Error("it was accepted")
		}
	}()
	Full()
}
