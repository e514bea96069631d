package listload

import (
	"context"
	"fmt"
	"time"

	"paxos/internal/bench/load"
)

// appendSingly runs a closed loop with a connection for each caller.
func appendSingly(ctx context.Context, p load.Phase, s Server) (load.Result, error) {
	writers, err := openAll(ctx, p.InFlight, s.NewWriter)
	if err != nil {
		return load.Result{}, err
	}
	defer closeAll(writers)
	return load.Run(ctx, p, func(ctx context.Context, caller int, _ []byte) error {
		return writers[caller].Append(ctx, newValue(uint64(caller), p.Bytes))
	})
}

// epoch is the origin of the times that appendWatched puts into values. Differences to it use the monotonic clock.
var epoch = time.Now()

// delivery is a value's way from its append to a watcher.
type delivery struct{ due, received time.Time }

// appendWatched runs an open loop, and times the delivery of each value to one watcher.
func appendWatched(ctx context.Context, p load.Phase, s Server) (load.Result, error) {
	writers, err := openAll(ctx, p.InFlight, s.NewWriter)
	if err != nil {
		return load.Result{}, err
	}
	defer closeAll(writers)
	// The deliveries wait here until the appends have ended. The capacity is
	// several times their expected number, so that the watcher never blocks.
	deliveries := make(chan delivery, p.Rate*int(p.Limit().Seconds()))
	began := time.Now()
	probe := newWatches(ctx, s)
	defer probe.stop()
	probe.watchEnd(func(value []byte) error {
		number, err := numberOf(value, p.Bytes)
		due := epoch.Add(time.Duration(number))
		if err == nil && due.After(began) { // a phase that failed can have left appends in flight
			deliveries <- delivery{due: due, received: time.Now()}
		}
		return err
	})
	if err := probe.waitEstablished(); err != nil {
		return load.Result{}, err
	}
	delays := load.NewMeter(p)
	result, err := load.RunOpen(ctx, p, func(ctx context.Context, a load.Arrival) error {
		return writers[a.Caller].Append(ctx, newValue(uint64(a.Due.Sub(epoch)), p.Bytes))
	})
	if err != nil {
		return load.Result{}, err
	}
	for delivered := range result.All {
		select {
		case d := <-deliveries:
			delays.Count(0, d.due, d.received)
		case <-probe.ctx.Done():
			return load.Result{}, fmt.Errorf("%d of %d appends delivered: %w", delivered, result.All, context.Cause(probe.ctx))
		}
	}
	result.DeliveryP99 = delays.Result().P99
	return result, nil
}
