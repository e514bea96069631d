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
		{"queue", probedTimer(1, 100), 200, 300},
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

func TestALongerRouteIsNoCongestionButAFullQueueIs(t *testing.T) {
	for _, drops := range []bool{false, true} {
		timer := probedTimer(1)
		for n := range routeProbes + calmProbes {
			if timer.Probed(100 * time.Millisecond); drops && n%8 == 0 {
				timer.Missed()
			}
		}
		if timer.Congested() != drops {
			t.Errorf("drops %t: congested %t", drops, timer.Congested())
		}
	}
}

func TestTheTimesOfACongestionEndWithIt(t *testing.T) {
	timer := probedTimer(1, 30)
	if timer.Answered(time.Hour, true); timer.Mean != LastResort {
		t.Errorf("after a pause of the process, the mean is %v", timer.Mean)
	}
	for range calmProbes / 2 {
		timer.Probed(time.Millisecond)
	}
	if timer.Congested() || timer.Wait(0) != timer.Least {
		t.Errorf("congested %t, and the wait is %v", timer.Congested(), timer.Wait(0))
	}
}

func TestOneSlowAnswerDoesNotSetTheWaitUnderLoss(t *testing.T) {
	timer := probedTimer(1)
	timer.Answered(60*time.Millisecond, false)
	for range 2 * doubtfulTimeouts {
		timer.Expired()
		timer.Answered(time.Second, true)
		timer.Missed()
	}
	if timer.Wait(0) != timer.Least {
		t.Errorf("the wait is %v", timer.Wait(0))
	}
}
