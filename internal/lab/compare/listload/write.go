package listload

import (
	"context"
	"time"

	"paxos/internal/lab/bench/load"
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

// startAppends starts an open loop that runs beside another task, until stop is called.
func startAppends(ctx context.Context, p load.Phase, s Server) (stop func() (load.Result, error), err error) {
	writers, err := openAll(ctx, p.InFlight, s.NewWriter)
	if err != nil {
		return nil, err
	}
	stopLoad := load.Start(ctx, p, func(ctx context.Context, caller int, _ []byte) error {
		return appendUntilDone(ctx, writers[caller], newValue(uint64(caller), p.Bytes))
	})
	return func() (load.Result, error) {
		defer closeAll(writers)
		return stopLoad()
	}, nil
}

// retryPause is the time after which an append that has failed is repeated.
const retryPause = 10 * time.Millisecond

// appendUntilDone repeats an append until it succeeds or ctx ends.
func appendUntilDone(ctx context.Context, w Writer, value []byte) error {
	for {
		if err := w.Append(ctx, value); err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(retryPause)
	}
}
