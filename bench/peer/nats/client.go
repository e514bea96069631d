package main

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"paxos/bench/replica"
	"paxos/internal/bench/load"
)

// client is a driver with a connection to each server.
type client struct {
	servers []jetstream.JetStream
}

// openClient connects to the servers, which may still be starting, and creates the stream.
func openClient(ctx context.Context, s replica.Spec) (replica.Driver, error) {
	c := &client{}
	for _, address := range s.Clients {
		conn, err := nats.Connect(address, nats.RetryOnFailedConnect(true), nats.ReconnectWait(100*time.Millisecond), nats.IgnoreDiscoveredServers())
		if err != nil {
			return nil, err
		}
		// The load limits the messages in flight, so the client need not.
		js, err := jetstream.New(conn, jetstream.WithPublishAsyncMaxPending(1<<20))
		if err != nil {
			return nil, err
		}
		c.servers = append(c.servers, js)
	}
	var err error
	for range 200 {
		try, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		// Without limits, the stream keeps every message, as the other servers do.
		_, err = c.servers[0].CreateStream(try, jetstream.StreamConfig{Name: stream, Replicas: len(s.Clients), Storage: jetstream.FileStorage})
		cancel()
		if err == nil {
			return c, nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return nil, fmt.Errorf("create the stream: %w", err)
}

func (c *client) Ready(context.Context) bool { return true }

func (c *client) Run(ctx context.Context, p load.Phase) (load.Result, error) {
	js := c.servers[p.Server-1]
	return load.RunAhead(ctx, p, load.Async[jetstream.PubAckFuture]{
		Begin: func(payload []byte) (jetstream.PubAckFuture, error) { return js.PublishAsync(stream, payload) },
		Wait: func(ctx context.Context, f jetstream.PubAckFuture) error {
			select {
			case <-f.Ok():
				return nil
			case err := <-f.Err():
				return err
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		},
	})
}

func (c *client) Close() error {
	for _, js := range c.servers {
		js.Conn().Close()
	}
	return nil
}
