package listload

import (
	"context"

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
