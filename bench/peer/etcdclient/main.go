package main

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"paxos/bench/peer/etcdput"
	"paxos/bench/replica"
	"paxos/internal/bench/load"
)

func main() {
	replica.Main(map[string]replica.Open{"etcd-client": openClient})
}

// etcdConnections is the number of gRPC connections that the callers share. etcd's own benchmark
// has an option for it; on 2 cores, 4 gave nearly twice the rate of 1, and 8 and 16 gave no more.
const etcdConnections = 4

// etcdClient is a driver with clients of etcd.
type etcdClient struct {
	endpoints []string
	clients   []*clientv3.Client // connected to the leader, once it is known
	leader    uint64
}

func openClient(_ context.Context, s replica.Spec) (replica.Driver, error) {
	return &etcdClient{endpoints: s.Clients}, nil
}

// answerTime is the time limit for a server's status: one that was killed never answers.
const answerTime = 100 * time.Millisecond

// Ready finds the leader, and connects to it if it has changed.
func (c *etcdClient) Ready(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	any, err := clientv3.New(clientv3.Config{Endpoints: c.endpoints, Context: ctx})
	if err != nil {
		return false
	}
	defer any.Close()
	type leader struct {
		endpoint string
		id       uint64 // 0: not the leader
	}
	answers := make(chan leader, len(c.endpoints))
	for _, endpoint := range c.endpoints {
		go func() {
			status, err := any.Status(ctx, endpoint)
			if err != nil || status.Leader != status.Header.MemberId {
				answers <- leader{}
				return
			}
			answers <- leader{endpoint, status.Leader}
		}()
	}
	for range c.endpoints {
		if l := <-answers; l.id != 0 {
			return c.connect(l.endpoint, l.id) == nil
		}
	}
	return false
}

func (c *etcdClient) connect(endpoint string, leader uint64) error {
	if c.leader == leader {
		return nil
	}
	_ = c.Close()
	for range etcdConnections {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
		if err != nil {
			return err
		}
		c.clients = append(c.clients, client)
	}
	c.leader = leader
	return nil
}

func (c *etcdClient) Run(ctx context.Context, p load.Phase) (load.Result, error) {
	return etcdput.Run(ctx, p, c.clients...)
}

func (c *etcdClient) Close() error {
	var errs []error
	for _, client := range c.clients {
		errs = append(errs, client.Close())
	}
	c.clients, c.leader = nil, 0
	return errors.Join(errs...)
}
