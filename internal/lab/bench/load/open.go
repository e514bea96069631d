package load

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// sleeper is an *Alarm, except in tests with a simulated clock.
type sleeper interface {
	SleepUntil(time.Time) error
	Close() error
}

var newSleeper = func() (sleeper, error) { return NewAlarm() }

// arrive calls begin for each arrival of an open loop, when it is due. If begin blocks,
// later arrivals are late, but keep their due times.
func arrive(ctx context.Context, p Phase, m *Meter, begin func(i uint64, due time.Time) error) error {
	alarm, err := newSleeper()
	if err != nil {
		return err
	}
	defer alarm.Close()
	random := rand.New(rand.NewPCG(1, uint64(p.Rate))) // every system gets the same arrivals
	giveUp := m.end.Add(p.Duration / 4)                // an overloaded system need not work off its backlog
	due := m.begin.Add(-p.Warmup)
	for i := uint64(0); due.Before(m.end) && ctx.Err() == nil; i++ {
		// Overdue arrivals still begin, so that a stall before the stop is not omitted.
		if p.stopped() && due.After(time.Now()) {
			break
		}
		if err := alarm.SleepUntil(due); err != nil {
			return err
		}
		if now := time.Now(); i > 0 && now.After(giveUp) {
			m.abandon(due, now)
		} else if err := begin(i, due); err != nil {
			return err
		}
		due = due.Add(time.Duration(random.ExpFloat64() / float64(p.Rate) * float64(time.Second)))
	}
	return ctx.Err()
}

// Arrival is an operation of an open loop.
type Arrival struct {
	Number uint64    // from 0
	Caller int       // 0 to InFlight-1; no other operation in flight has the same
	Due    time.Time // the intended start, from which the latency counts
}

// RunOpen is [Run] for a phase with a Rate, and for operations that make their own payloads. Each has a goroutine.
func RunOpen(ctx context.Context, p Phase, do func(context.Context, Arrival) error) (Result, error) {
	return run(ctx, p, 1, func(ctx context.Context, m *Meter, _ int) error {
		ctx, fail := context.WithCancelCause(ctx)
		defer fail(nil)
		free := make(chan int, p.InFlight)
		for caller := range p.InFlight {
			free <- caller
		}
		var all sync.WaitGroup
		err := arrive(ctx, p, m, func(i uint64, due time.Time) error {
			caller := <-free
			all.Go(func() {
				if err := do(ctx, Arrival{Number: i, Caller: caller, Due: due}); err != nil {
					fail(err)
				}
				m.Count(caller, due, time.Now())
				free <- caller
			})
			return nil
		})
		if err != nil {
			fail(err)
		}
		all.Wait()
		return context.Cause(ctx)
	})
}

// runOpenAhead is RunAhead for an open loop. One goroutine begins operations, and another waits for them in order.
func runOpenAhead[F any](ctx context.Context, p Phase, do Async[F]) (Result, error) {
	type operation struct {
		future F
		due    time.Time
	}
	begun, slots := make(chan operation, p.InFlight), make(chan struct{}, p.InFlight)
	return run(ctx, p, 2, func(ctx context.Context, m *Meter, caller int) error {
		if caller == 0 {
			defer close(begun)
			return arrive(ctx, p, m, func(i uint64, due time.Time) error {
				select {
				case slots <- struct{}{}:
				case <-ctx.Done():
					return ctx.Err()
				}
				future, err := do.Begin(Payload(0, i, p.Bytes))
				if err == nil {
					begun <- operation{future, due}
				}
				return err
			})
		}
		for o := range begun {
			if err := do.Wait(ctx, o.future); err != nil {
				return err
			}
			m.Count(caller, o.due, time.Now())
			<-slots
		}
		return nil
	})
}
