package main

import (
	"context"
	"fmt"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/replica"
	"paxos/internal/lab/local/cluster"
	"paxos/internal/node/submit"
	"paxos/internal/sys/config"
	"paxos/protocol"
)

// roles is a driver with a client of the multicast roles.
type roles struct {
	config config.Config
}

func openRoles(_ context.Context, s replica.Spec) (replica.Driver, error) {
	c, err := cluster.LoopbackConfig(s.Config)
	if err != nil {
		return nil, err
	}
	return &roles{c}, nil
}

// Ready submits a value, and reports whether it was acknowledged.
func (r *roles) Ready(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	_, err := r.Run(ctx, load.Phase{InFlight: 1, Bytes: 1})
	return err == nil
}

// Run opens a session, as each run of `paxos client` does, and submits values.
func (r *roles) Run(ctx context.Context, p load.Phase) (load.Result, error) {
	if p.InFlight > protocol.SessionWindow {
		return load.Result{}, fmt.Errorf("%d in flight: a session has at most %d", p.InFlight, protocol.SessionWindow)
	}
	o, err := cluster.Client(r.config)
	if err != nil {
		return load.Result{}, err
	}
	w := newWindow(p)
	ctx, stop := context.WithTimeout(ctx, p.Limit())
	defer stop()
	o.Next, o.Acked = w.next, w.acked
	_, err = submit.Run(ctx, o)
	w.stop()
	return w.meter.Result(), err
}

func (r *roles) Close() error { return nil }
