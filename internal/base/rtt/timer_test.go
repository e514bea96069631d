package rtt

import (
	"testing"
	"time"
)

func probedTimer(probes ...time.Duration) *Timer {
	t := &Timer{Least: 8 * time.Millisecond, Most: 160 * time.Millisecond}
	for _, ms := range probes {
		t.Probed(ms * time.Millisecond)
	}
	return t
}

func TestOnlyAQueueMakesTheFirstWaitsGrow(t *testing.T) {
	for _, c := range []struct {
		name         string
		timer        *Timer
		first, third time.Duration
	}{
		{"near", probedTimer(1, 1), 8, 8},
		{"far", probedTimer(100, 100), 200, 200},
		{"queue", probedTimer(1, 100), 200, 800},
		{"drained", probedTimer(1, 100, 1, 1, 1, 1, 1, 1, 1, 1), 8, 8},
		{"a pause of the process", probedTimer(1, 3_600_000), 2000, 2000},
		{"connection", &Timer{Reliable: true}, 2000, 8000},
	} {
		if first, third := c.timer.Wait(0), c.timer.Wait(2); first != c.first*time.Millisecond || third != c.third*time.Millisecond {
			t.Errorf("%s: the waits are %v and %v, want %d and %d ms", c.name, first, third, c.first, c.third)
		}
	}
}

func TestALinkWithoutLossesWaitsForASlowSync(t *testing.T) {
	for name, loss := range map[string]func(*Timer){"missed": (*Timer).Missed, "expired": (*Timer).Expired} {
		timer := probedTimer()
		for range cleanProbes {
			timer.Probed(time.Millisecond)
		}
		before := timer.Wait(0)
		if loss(timer); before != slowSync || timer.Wait(0) != timer.Least {
			t.Errorf("%s: the wait is %v before, and %v afterwards", name, before, timer.Wait(0))
		}
	}
}
