package rtt

import (
	"testing"
	"time"
)

func TestTheTimeoutFollowsTheAnswers(t *testing.T) {
	const least, most = 5 * time.Millisecond, time.Second
	var e Estimate
	if got := e.Timeout(least, most); got != least {
		t.Errorf("before the first answer: %v", got)
	}
	for range 100 {
		e.Sample(40 * time.Millisecond)
	}
	if got := e.Timeout(least, most); got < 40*time.Millisecond || got > 45*time.Millisecond {
		t.Errorf("after steady answers in 40 ms: %v", got)
	}
	e.Sample(time.Minute)
	if got := e.Timeout(least, most); got != most {
		t.Errorf("after one in a minute: %v", got)
	}
}

func TestWaitsDoubleAfterTheFirstTries(t *testing.T) {
	for tries, want := range map[int]time.Duration{0: 1, patientTries: 1, patientTries + 1: 2, patientTries + 5: 32, 1000: 100} {
		if got := Insist(time.Millisecond, 100*time.Millisecond, tries); got != want*time.Millisecond {
			t.Errorf("after %d tries: %v, want %d ms", tries, got, want)
		}
	}
}
