package size

import "testing"

func TestTheVariableSelectsTheSize(t *testing.T) {
	type choices struct {
		among, stride int
		small, full   bool
	}
	for value, want := range map[string]choices{
		"":       {among: 1, stride: 7, small: true},
		"small":  {among: 1, stride: 7, small: true},
		"medium": {among: 2, stride: 1},
		"full":   {among: 3, stride: 1, full: true},
	} {
		t.Setenv("TEST_SIZE", value)
		if got := (choices{among: Among(1, 2, 3), stride: Stride(7), small: Small(), full: Full()}); got != want {
			t.Errorf("TEST_SIZE=%s: %+v, want %+v", value, got, want)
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
