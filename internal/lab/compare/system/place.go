package system

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"paxos/internal/lab/bench/load"
)

// Place is the replica that gets the load.
type Place string

const (
	Leader   Place = ""
	Follower Place = "follower"
)

// Run generates load at a replica. It returns an error if the leader is lost.
func (r *Running) Run(ctx context.Context, p load.Phase, at Place) (load.Result, error) {
	ready, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	l, err := r.loader(ready)
	if err != nil {
		return load.Result{}, err
	}
	switch {
	case r.Server && r.can&atFollower != 0:
		if p.Server, err = r.server(ready, at); err != nil {
			return load.Result{}, err
		}
	case at == Follower:
		l = r.loaders[(slices.Index(r.loaders, l)+1)%len(r.loaders)]
	}
	result, err := l.Run(ctx, p)
	if err != nil {
		return result, errors.Join(fmt.Errorf("%s, %d in flight, %d bytes: %w", r.Name, p.InFlight, p.Bytes, err), r.Check())
	}
	return result, nil
}

// RunBesideReaders generates load at the leader while the phase's watchers and replayers read there.
// They run in the spare client, because in the writer's process their work would delay its
// goroutines, and count as the server's latency. The system must have been started with Host.Spare.
func (r *Running) RunBesideReaders(ctx context.Context, p load.Phase) (result load.Result, err error) {
	ready, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	readers := p
	if readers.Server, err = r.server(ready, Leader); err != nil {
		return result, err
	}
	spare := r.loaders[1]
	defer r.PreferWriter()()
	readers.Op = load.StartReaders
	if _, err := spare.Run(ctx, readers); err != nil {
		return result, fmt.Errorf("%s: start the readers: %w", r.Name, err)
	}
	result, err = r.Run(ctx, p, Leader)
	readers.Op = load.StopReaders
	received, readErr := spare.Run(ctx, readers)
	if readErr != nil {
		readErr = fmt.Errorf("%s: readers: %w", r.Name, readErr)
	}
	result.ReadersPerSecond = received.ReadersPerSecond
	return result, errors.Join(err, readErr)
}

// PreferWriter raises the priority of the client that Run uses. Other work can keep
// all processors busy, and the client's wait for one is not the server's latency.
func (r *Running) PreferWriter() (restore func()) {
	writer := r.loaders[0] // Run uses the first client that is ready, and clients always are
	return RaisePriority(writer.process.Pid())
}

// RunEverywhere generates the same load at all servers at once.
// It returns a result for each, beginning with the leader.
func (r *Running) RunEverywhere(ctx context.Context, p load.Phase) ([]load.Result, error) {
	ready, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	leader, err := r.server(ready, Leader)
	if err != nil {
		return nil, err
	}
	results, errs := make([]load.Result, replicas), make([]error, replicas)
	var all sync.WaitGroup
	for i := range replicas {
		p := p
		p.Server = (leader-1+i)%replicas + 1
		all.Go(func() { results[i], errs[i] = r.loaders[0].Run(ctx, p) })
	}
	all.Wait()
	return results, errors.Join(errs...)
}

// LeaderAddress returns the address for clients of the leader of a system that keeps a list.
func (r *Running) LeaderAddress(ctx context.Context) (string, error) {
	server, err := r.server(ctx, Leader)
	if err != nil {
		return "", err
	}
	return r.addresses[server-1], nil
}

// server returns the number, from 1, of the leader or of a follower.
func (r *Running) server(ctx context.Context, at Place) (int, error) {
	leader, err := r.leader(ctx)
	if err != nil {
		return 0, err
	}
	i := slices.Index(r.Replicas, leader)
	if at == Follower {
		i = (i + 1) % replicas
	}
	return i + 1, nil
}
