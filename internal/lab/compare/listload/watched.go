package listload

import (
	"context"
	"sync"
	"time"

	"paxos/internal/lab/bench/load"
)

// grace is how long appends and deliveries may take beyond the end of a watched phase.
const grace = 3 * time.Second

// epoch is the origin of the times that serve as the numbers of watched values.
var epoch = time.Now()

// appendWatched runs an open loop, and times the delivery of each value to one watcher.
//
// Readers can stall a system until its requests time out. That is a result, not an error: the append is
// repeated. One that is not acknowledged or not delivered counts with the time until the grace has passed.
func appendWatched(ctx context.Context, p load.Phase, s Server) (load.Result, error) {
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	writers, err := openAll(waiting, p.InFlight, s.NewWriter)
	if err != nil {
		return load.Result{}, err
	}
	defer closeAll(writers)
	timer := newDeliveryTimer()
	probe := newWatches(ctx, s)
	defer probe.stop()
	probe.watchEnd(func(value []byte) error {
		number, err := numberOf(value, p.Bytes)
		timer.delivered(number)
		return err
	})
	if err := probe.waitEstablished(); err != nil {
		return load.Result{}, err
	}
	timer.begin(p)
	defer time.AfterFunc(p.Warmup+p.Duration+grace, giveUp).Stop()
	result, err := load.RunOpen(ctx, p, func(_ context.Context, a load.Arrival) error {
		value := newValue(timer.expect(a.Due), p.Bytes)
		if p.Watchers+p.Replayers == 0 {
			return writers[a.Caller].Append(waiting, value)
		}
		_ = appendUntilDone(waiting, writers[a.Caller], value) // it fails only after the grace
		return nil
	})
	if err != nil {
		return load.Result{}, err
	}
	for timer.undelivered() > 0 && waiting.Err() == nil && probe.ctx.Err() == nil {
		time.Sleep(time.Millisecond)
	}
	result.DeliveryP99, result.Undelivered = timer.end()
	return result, probe.stop()
}

// deliveryTimer measures the time from appends to their delivery. Its methods are safe for concurrent use.
type deliveryTimer struct {
	mu     sync.Mutex
	due    map[uint64]time.Time // intended starts of the appends that are not delivered, by the value's number
	delays *load.Meter
}

func newDeliveryTimer() *deliveryTimer { return &deliveryTimer{due: map[uint64]time.Time{}} }

// begin starts the phase. It must be called before expect.
func (t *deliveryTimer) begin(p load.Phase) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.delays = load.NewMeter(p)
}

// expect returns the number for the value of an append. No value of an earlier phase has that number.
func (t *deliveryTimer) expect(due time.Time) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	number := uint64(due.Sub(epoch))
	t.due[number] = due
	return number
}

// delivered records the delivery of a value. It ignores one that an earlier phase has left in flight.
func (t *deliveryTimer) delivered(number uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if due, ok := t.due[number]; ok {
		t.delays.Count(0, due, time.Now())
		delete(t.due, number)
	}
}

func (t *deliveryTimer) undelivered() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.due)
}

// end returns the p99, in which an undelivered value counts with its delay until now.
func (t *deliveryTimer) end() (p99 time.Duration, undelivered int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	undelivered = len(t.due)
	for _, due := range t.due {
		t.delays.Count(0, due, time.Now())
	}
	clear(t.due)
	return t.delays.Result().P99, undelivered
}
