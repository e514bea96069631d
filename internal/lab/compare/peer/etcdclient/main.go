package main

import (
	"context"
	"errors"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/listload"
	"paxos/internal/lab/compare/peer/etcdput"
	"paxos/internal/lab/compare/replica"
)

func main() {
	replica.Main(map[string]replica.Open{"etcd-client": openClient})
}

// etcdConnections is the number of gRPC connections that the callers share. etcd's own benchmark
// has an option for it; on 2 cores, 4 gave nearly twice the rate of 1, and 8 and 16 gave no more.
const etcdConnections = 4

// etcdClient is a driver with clients of etcd.
type etcdClient struct {
	clients [][]*clientv3.Client // for each server
	lists   listload.Generator
}

func openClient(_ context.Context, s replica.Spec) (replica.Driver, error) {
	c := &etcdClient{clients: make([][]*clientv3.Client, len(s.Clients))}
	for i, endpoint := range s.Clients {
		for range etcdConnections {
			client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
			if err != nil {
				return nil, errors.Join(err, c.Close())
			}
			c.clients[i] = append(c.clients[i], client)
		}
	}
	return c, nil
}

func (c *etcdClient) Ready(context.Context) bool { return true }

func (c *etcdClient) Run(ctx context.Context, p load.Phase) (load.Result, error) {
	if p.Op.OnList() {
		return c.lists.Run(ctx, p, &listServer{shared: c.clients[p.Server-1], fillBatch: fillBatch(p)})
	}
	return etcdput.Run(ctx, p, c.clients[p.Server-1]...)
}

func (c *etcdClient) Close() error {
	var errs []error
	for _, client := range slices.Concat(c.clients...) {
		errs = append(errs, client.Close())
	}
	return errors.Join(errs...)
}
