package load

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type simulatedAlarm struct{}

func (simulatedAlarm) SleepUntil(t time.Time) error {
	time.Sleep(time.Until(t))
	return nil
}

func (simulatedAlarm) Close() error { return nil }

// bothLoops runs a test with Run and with RunAhead.
func bothLoops(t *testing.T, test func(t *testing.T, run func(Phase, func() error) (Result, error))) {
	t.Run("Run", func(t *testing.T) {
		test(t, func(p Phase, do func() error) (Result, error) {
			return Run(context.Background(), p, func(context.Context, int, []byte) error { return do() })
		})
	})
	t.Run("RunAhead", func(t *testing.T) {
		test(t, func(p Phase, do func() error) (Result, error) {
			return RunAhead(context.Background(), p, Async[int]{
				Begin: func([]byte) (int, error) { return 0, nil },
				Wait:  func(context.Context, int) error { return do() },
			})
		})
	})
}

func TestAStalledSystemIsChargedForEveryArrival(t *testing.T) {
	defer func(real func() (sleeper, error)) { newSleeper = real }(newSleeper)
	newSleeper = func() (sleeper, error) { return simulatedAlarm{}, nil }
	bothLoops(t, func(t *testing.T, run func(Phase, func() error) (Result, error)) {
		p := Phase{Rate: 50_000, InFlight: 1, Bytes: 1, Duration: 20 * time.Millisecond}
		var calls atomic.Uint64
		var r Result
		var err error
		synctest.Test(t, func(*testing.T) { // a slow machine would give up on the arrivals before the stall
			r, err = run(p, func() error {
				if calls.Add(1) == 1 {
					time.Sleep(2 * p.Duration)
				}
				return nil
			})
		})
		if err != nil {
			t.Fatal(err)
		}
		if r.Offered < 900 || r.Offered > 1100 {
			t.Errorf("%d arrivals, want about 1000", r.Offered)
		}
		// Only the first operation was slow, but all the others were due before it ended.
		if r.P50 < p.Duration || r.KeptUp() || r.All != calls.Load() {
			t.Errorf("after %d calls: %+v", calls.Load(), r)
		}
	})
}

func TestAnErrorEndsAnOpenLoop(t *testing.T) {
	bothLoops(t, func(t *testing.T, run func(Phase, func() error) (Result, error)) {
		broken := errors.New("broken")
		if _, err := run(Phase{Rate: 1000, InFlight: 2, Duration: time.Hour}, func() error { return broken }); !errors.Is(err, broken) {
			t.Errorf("error %v, want %v", err, broken)
		}
	})
}

func TestAnOpenLoopCountsLatencyByTheIntendedStart(t *testing.T) {
	m := NewMeter(Phase{Rate: 1, Warmup: time.Second, Duration: time.Second})
	m.Count(0, m.begin.Add(-time.Hour), m.begin.Add(time.Millisecond)) // due in the warm-up
	m.Count(0, m.begin, m.begin.Add(time.Millisecond))
	m.Count(0, m.begin, m.begin.Add(time.Minute)) // ends after the phase
	if r := m.Result(); r.Offered != 2 || r.Operations != 2 || r.All != 3 || r.Max != time.Minute {
		t.Errorf("%+v", r)
	}
}
