package progress

import (
	"testing"
	"time"
)

func TestEstimate(t *testing.T) {
	for want, counts := range map[string][2]Count{
		"25 % done, about 30s left":      {{100, 500}, {200, 500}},
		"50 % done, about 20s left":      {{0, 150}, {100, 200}}, // the end moves away
		"10 % done, time left unknown":   {{0, 100}, {100, 1000}},
		"0 % done, time left unknown":    {{}, {}},
		"99 % done, about 1s left":       {{0, 100}, {101, 100}},
		"0 % done, about 1000h0m0s left": {{0, 1 << 50}, {1, 1 << 50}},
	} {
		if got := Estimate(counts[0], counts[1], 10*time.Second).String(); got != want {
			t.Errorf("%v: %s, want %s", counts, got, want)
		}
	}
}
