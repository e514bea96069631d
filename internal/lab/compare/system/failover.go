package system

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"paxos/internal/lab/bench/load"
)

const (
	// failOverPatience is the time limit for a system to continue after the loss of its leader.
	failOverPatience = 30 * time.Second
	// loaded is how long the load runs before the leader is killed.
	loaded = 500 * time.Millisecond
)

// one is a phase of a single operation.
var one = load.Phase{InFlight: 1, Bytes: 64}

// FailOver kills the leader's process with SIGKILL under load. It
// returns the time until an operation that began after the kill is
// acknowledged. The system must have been started with Host.Spare.
func (r *Running) FailOver(ctx context.Context) (time.Duration, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, failOverPatience, fmt.Errorf("no operation within %s", failOverPatience))
	defer cancel()
	busy, err := r.loader(ctx)
	if err != nil {
		return 0, err
	}
	leader := busy.process
	if r.leader != nil {
		if leader, err = r.leader(ctx); err != nil {
			return 0, err
		}
	}
	p, err := r.probe(ctx)
	if err != nil {
		return 0, err
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		// It fails when the leader is killed.
		_, _ = busy.Run(ctx, load.Phase{InFlight: 64, Bytes: 64, Duration: failOverPatience, Server: p.Server})
	}()
	defer func() { cancel(); <-ended }()
	r.loaders = slices.DeleteFunc(r.loaders, func(l loader) bool { return l == busy })
	for _, l := range r.loaders {
		// Clients open their connections and sessions before the kill.
		if ready, err := l.Ready(ctx); err == nil && ready {
			if _, err := l.Run(ctx, p); err != nil {
				return 0, err
			}
		}
	}
	time.Sleep(loaded)
	began := time.Now()
	leader.Kill()
	for {
		l, err := r.loader(ctx)
		if err != nil {
			return 0, errors.Join(fmt.Errorf("after %s was killed: %w", leader, err), r.Check())
		}
		if p, err = r.probe(ctx); err != nil {
			return 0, err
		}
		if _, err := l.Run(ctx, p); err == nil { // otherwise it has lost the leadership again
			return time.Since(began), nil
		}
	}
}

// probe returns a single operation. This project's clients find the new leader themselves.
// Those of the peers are sent to it as soon as it is elected, which spares them their timeouts.
func (r *Running) probe(ctx context.Context) (p load.Phase, err error) {
	p = one
	if r.Server && r.Kind == Peer {
		p.Server, err = r.server(ctx, Leader)
	}
	return p, err
}
