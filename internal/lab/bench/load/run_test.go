package load

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheLoopIsClosedAndEveryCallerTakesPart(t *testing.T) {
	const callers = 8
	var now, most atomic.Int64
	var seen sync.Map
	var ended atomic.Uint64
	p := Phase{InFlight: callers, Bytes: 100, Duration: 20 * time.Millisecond}
	r, err := Run(context.Background(), p, func(_ context.Context, caller int, payload []byte) error {
		n := now.Add(1)
		for old := most.Load(); n > old && !most.CompareAndSwap(old, n); old = most.Load() {
		}
		defer now.Add(-1)
		defer ended.Add(1)
		seen.Store(caller, true)
		if len(payload) != p.Bytes {
			return errors.New("a payload of the wrong size")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if most.Load() > callers {
		t.Errorf("%d in flight, want at most %d", most.Load(), callers)
	}
	for caller := range callers {
		if _, ok := seen.Load(caller); !ok {
			t.Errorf("caller %d did nothing", caller)
		}
	}
	if r.All != ended.Load() || r.Operations > r.All {
		t.Errorf("counted %d of which %d in time, want %d", r.All, r.Operations, ended.Load())
	}
}

func TestTheFirstErrorEndsThePhase(t *testing.T) {
	broken := errors.New("broken")
	_, err := Run(context.Background(), Phase{InFlight: 4, Bytes: 1, Duration: time.Hour}, func(ctx context.Context, caller int, _ []byte) error {
		if caller == 2 {
			return broken
		}
		<-ctx.Done()
		return ctx.Err()
	})
	if !errors.Is(err, broken) {
		t.Errorf("error %v, want %v", err, broken)
	}
}

func TestOnlyWhatEndsWithinTheTimeCounts(t *testing.T) {
	m := NewMeter(Phase{InFlight: 1, Warmup: time.Second, Duration: time.Second})
	begin := m.begin
	m.Count(0, begin, begin.Add(-time.Millisecond))
	m.Count(1, begin.Add(-time.Second), begin.Add(time.Millisecond))
	m.Count(40, begin, begin.Add(3*time.Millisecond))
	m.Count(2, begin, m.End().Add(time.Millisecond))
	r := m.Result()
	if r.All != 4 || r.Operations != 2 || r.Max != 1001*time.Millisecond || r.PerSecond() != 2 {
		t.Errorf("%+v", r)
	}
}

func TestAnOperationCountsInTheIntervalInWhichItEnds(t *testing.T) {
	m := NewMeter(Phase{InFlight: 1, Warmup: time.Second, Duration: 3 * time.Second, Interval: time.Second})
	for _, ended := range []time.Duration{-1, 1, 2, 2500, 3001} {
		m.Count(0, m.begin, m.begin.Add(ended*time.Millisecond))
	}
	got := m.Result().Intervals
	if len(got) != 3 || got[0].Operations != 2 || got[1].Operations != 0 || got[2].Operations != 1 || got[2].P99 <= got[0].P99 {
		t.Fatalf("%+v", got)
	}
	if got[0].Max != 2*time.Millisecond || got[1].Max != 0 || got[2].Max != 2500*time.Millisecond {
		t.Errorf("longest latencies: %+v", got)
	}
}

func TestPayloadsHaveTheirSizeAndOnlyLetters(t *testing.T) {
	for caller := range 3 {
		for i := range uint64(2000) {
			cut := Payload(caller, i, 1024)
			if len(cut) != 1024 || cap(cut) != 1024 {
				t.Fatalf("a payload of %d bytes", len(cut))
			}
			if c := cut[i%1024]; c <= ' ' || c == '"' || c == '\\' || c > '~' {
				t.Fatalf("byte %q in it", c)
			}
		}
	}
}

func TestAPhaseEndsAfterItsCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for commands, want := range map[uint64]time.Duration{2: time.Minute, 10: 3 * time.Minute} {
			r, err := Run(t.Context(), Phase{InFlight: 4, Commands: commands}, takeAMinute)
			if err != nil || r.Operations != commands || r.Elapsed != want {
				t.Errorf("%d commands: %+v, error %v", commands, r, err)
			}
		}
	})
}

func takeAMinute(context.Context, int, []byte) error {
	time.Sleep(time.Minute)
	return nil
}

func TestAStartedPhaseLastsUntilItIsStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stop := Start(t.Context(), Phase{InFlight: 2}, takeAMinute)
		time.Sleep(150 * time.Second)
		if r, err := stop(); err != nil || r.Operations != 6 || r.Elapsed != 3*time.Minute {
			t.Errorf("%+v, error %v", r, err)
		}
	})
}

func TestAStoppedOpenLoopCountsTheArrivalsOfAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// In simulated time the alarm waits in real time, so the rate is high.
		stall := sync.OnceFunc(func() { time.Sleep(time.Millisecond) })
		stop := Start(t.Context(), Phase{InFlight: 1, Rate: 1e6}, func(context.Context, int, []byte) error {
			stall()
			return nil
		})
		synctest.Wait()
		if r, err := stop(); err != nil || r.Offered < 900 || r.Offered > 1100 {
			t.Errorf("%d arrivals, want about 1,000; error %v", r.Offered, err)
		}
	})
}
