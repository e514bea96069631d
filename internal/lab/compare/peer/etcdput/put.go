package etcdput

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"paxos/internal/lab/bench/load"
)

// Run puts values with callers that share the clients. Each caller
// overwrites a key of its own, so that the index stays small.
func Run(ctx context.Context, p load.Phase, clients ...*clientv3.Client) (load.Result, error) {
	keys := make([]string, p.InFlight)
	for i := range keys {
		keys[i] = fmt.Sprintf("key-%04d", i)
	}
	return load.Run(ctx, p, func(ctx context.Context, caller int, payload []byte) error {
		return Put(ctx, clients[caller%len(clients)], keys[caller], payload)
	})
}

// Put puts a value, and repeats that while etcd rejects it as one of too many.
func Put(ctx context.Context, client *clientv3.Client, key string, value []byte) error {
	for {
		_, err := client.Put(ctx, key, string(value))
		if !errors.Is(rpctypes.Error(err), rpctypes.ErrTooManyRequests) {
			return err // also when ctx has ended
		}
		time.Sleep(10 * time.Millisecond)
	}
}
