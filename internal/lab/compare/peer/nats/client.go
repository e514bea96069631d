package main

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/listload"
	"paxos/internal/lab/compare/replica"
)

// client is a driver with a connection to each server.
type client struct {
	servers []jetstream.JetStream
	lists   listload.Generator
}

// openClient connects to the servers, which may still be starting, and creates the stream.
func openClient(ctx context.Context, s replica.Spec) (replica.Driver, error) {
	c := &client{}
	for _, address := range s.Clients {
		conn, err := nats.Connect(address, nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1),
			nats.ReconnectWait(100*time.Millisecond), nats.IgnoreDiscoveredServers())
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
		_, err = c.servers[0].CreateStream(try, jetstream.StreamConfig{
			Name:         stream,
			Replicas:     len(s.Clients),
			Storage:      jetstream.FileStorage,
			AllowDirect:  true,   // the fastest way to read by sequence number
			MaxConsumers: 10_000, // the default of 1,000 is too low for the watchers
		})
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
	if p.Op.OnList() {
		return c.lists.Run(ctx, p, listServer{shared: js})
	}
	return load.RunAhead(ctx, p, load.Async[jetstream.PubAckFuture]{
		Begin: func(payload []byte) (jetstream.PubAckFuture, error) { return js.PublishAsync(stream, payload) },
		Wait: func(ctx context.Context, f jetstream.PubAckFuture) error {
			_, err := acknowledgement(ctx, f)
			return err
		},
	})
}

// acknowledgement waits for the result of a publication.
func acknowledgement(ctx context.Context, f jetstream.PubAckFuture) (*jetstream.PubAck, error) {
	select {
	case ack := <-f.Ok():
		return ack, nil
	case err := <-f.Err():
		return nil, err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (c *client) Close() error {
	for _, js := range c.servers {
		js.Conn().Close()
	}
	return nil
}
