package load

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Operation performs one durable operation. It returns nil only once the system has acknowledged
// it. Each caller, 0 to InFlight-1, performs one operation at a time. It may keep the payload.
type Operation func(ctx context.Context, caller int, payload []byte) error

// Run repeats an operation with InFlight concurrent callers, or at the
// phase's Rate. The first error ends the phase and is returned.
func Run(ctx context.Context, p Phase, do Operation) (Result, error) {
	if p.Rate > 0 {
		return RunOpen(ctx, p, func(ctx context.Context, a Arrival) error {
			return do(ctx, a.Caller, Payload(0, a.Number, p.Bytes))
		})
	}
	var begun atomic.Uint64
	another := func(i uint64, now time.Time, m *Meter) bool {
		if p.Commands > 0 {
			return begun.Add(1) <= p.Commands
		}
		// A caller performs at least one operation, however late it begins.
		return i == 0 || now.Before(m.End()) && !p.stopped()
	}
	return run(ctx, p, p.InFlight, func(ctx context.Context, m *Meter, caller int) error {
		for i, started := uint64(0), time.Now(); another(i, started, m); i++ {
			if err := do(ctx, caller, Payload(caller, i, p.Bytes)); err != nil {
				return err
			}
			now := time.Now()
			m.Count(caller, started, now)
			started = now
		}
		return ctx.Err()
	})
}

// Start is [Run] beside another task: the phase lasts until stop is called, whatever its Duration.
// The caller must call stop once. It waits for the operations in flight.
func Start(ctx context.Context, p Phase, do Operation) (stop func() (Result, error)) {
	p.stop = make(chan struct{})
	var result Result
	var err error
	var running sync.WaitGroup
	running.Go(func() { result, err = Run(ctx, p, do) })
	return func() (Result, error) {
		close(p.stop)
		running.Wait()
		return result, err
	}
}

// run runs callers until all have ended.
func run(ctx context.Context, p Phase, callers int, call func(ctx context.Context, m *Meter, caller int) error) (Result, error) {
	ctx, stop := context.WithTimeoutCause(ctx, p.Limit(), fmt.Errorf("operations still in flight %s after the phase's end", patience))
	defer stop()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	m := NewMeter(p)
	var all sync.WaitGroup
	for caller := range callers {
		all.Go(func() {
			if err := call(ctx, m, caller); err != nil {
				fail(err)
			}
		})
	}
	all.Wait()
	if err := context.Cause(ctx); err != nil {
		return Result{}, err
	}
	return m.Result(), nil
}

// Async begins an operation without waiting for its result.
type Async[F any] struct {
	// Begin may keep the payload.
	Begin func(payload []byte) (F, error)
	// Wait returns nil only once the system has acknowledged the operation.
	Wait func(context.Context, F) error
}

// RunAhead is [Run] with a single caller. It begins InFlight operations, and another one whenever
// the oldest has ended, until the phase is over. Then it waits for all operations in flight.
// With a Rate, Begin and Wait are called concurrently.
func RunAhead[F any](ctx context.Context, p Phase, do Async[F]) (Result, error) {
	if p.Rate > 0 {
		return runOpenAhead(ctx, p, do)
	}
	return run(ctx, p, 1, func(ctx context.Context, m *Meter, _ int) error {
		// The operations in flight, by their number modulo InFlight.
		futures, started := make([]F, p.InFlight), make([]time.Time, p.InFlight)
		next := 0
		begin := func(now time.Time) (err error) {
			started[next%p.InFlight] = now
			futures[next%p.InFlight], err = do.Begin(Payload(0, uint64(next), p.Bytes))
			next++
			return err
		}
		for now := time.Now(); next < p.InFlight; {
			if err := begin(now); err != nil {
				return err
			}
		}
		for oldest := 0; oldest < next; oldest++ {
			if err := do.Wait(ctx, futures[oldest%p.InFlight]); err != nil {
				return err
			}
			now := time.Now()
			m.Count(0, started[oldest%p.InFlight], now)
			if now.Before(m.End()) {
				if err := begin(now); err != nil {
					return err
				}
			}
		}
		return ctx.Err()
	})
}

// pool holds random letters. It never changes, so that a system may keep payloads without copying.
// largePool is for payloads that do not fit into it.
var (
	pool      = sync.OnceValue(func() []byte { return randomLetters(1 << 20) })
	largePool = sync.OnceValue(func() []byte { return randomLetters(4 << 20) })
)

func randomLetters(n int) []byte {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	b := make([]byte, n)
	rand.Read(b) // at once, because a new leader's first operation waits for the pool
	for i, x := range b {
		b[i] = letters[int(x)%len(letters)]
	}
	return b
}

// Payload returns the i-th payload of a caller: n random letters, at most 2 MiB.
func Payload(caller int, i uint64, n int) []byte {
	pool := pool()
	if n > len(pool)/2 {
		pool = largePool()
	}
	at := int((uint64(caller)*7919 + i*uint64(n)) % uint64(len(pool)-n))
	return pool[at : at+n : at+n]
}
