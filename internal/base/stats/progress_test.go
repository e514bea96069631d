package stats

import (
	"testing"
	"time"
)

func TestEstimate(t *testing.T) {
	for want, counts := range map[string][2]Work{
		"25 % done, about 30s left":      {{100, 500}, {200, 500}},
		"50 % done, about 20s left":      {{0, 150}, {100, 200}}, // the end moves away
		"10 % done, time left unknown":   {{0, 100}, {100, 1000}},
		"0 % done, time left unknown":    {{}, {}},
		"99 % done, about 1s left":       {{0, 100}, {101, 100}},
		"0 % done, about 1000h0m0s left": {{0, 1 << 50}, {1, 1 << 50}},
	} {
		m := StartMeter(counts[0])
		m.Observe(10*time.Second, counts[1])
		if got := m.Report().String(); got != want {
			t.Errorf("%v: %s, want %s", counts, got, want)
		}
	}
}

func TestWorkThatStallsLosesItsEstimateUntilItContinues(t *testing.T) {
	m := StartMeter(Work{0, 100})
	for at := time.Second; at <= 2*span; at += time.Second {
		m.Observe(at, Work{90, 100})
	}
	stalled := m.Report()
	m.Observe(2*span+time.Second, Work{95, 100})
	if stalled != (Progress{90, -1}) || m.Report() != (Progress{95, span + time.Second}) {
		t.Errorf("%v, then %v", stalled, m.Report())
	}
}
