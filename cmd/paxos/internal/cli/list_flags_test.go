package cli

import (
	"math"
	"testing"
	"time"
)

func TestSecondsNeitherVanishNorOverflow(t *testing.T) {
	for n, want := range map[float64]time.Duration{0: 0, 1e-12: 1, 0.1: 100 * time.Millisecond, 1e30: maxSeconds * time.Second, math.Inf(1): maxSeconds * time.Second} {
		if got := Seconds(n); got != want {
			t.Errorf("%g seconds are %s, want %s", n, got, want)
		}
	}
}
