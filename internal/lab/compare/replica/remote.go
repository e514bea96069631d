package replica

import (
	"context"
	"fmt"
	"net/rpc"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/sys/system"
)

// Remote is the parent's connection to a child.
type Remote struct {
	client *rpc.Client
}

// Dial connects to the child with directory dir, which may still be starting.
func Dial(ctx context.Context, dir string) (*Remote, error) {
	for {
		client, err := rpc.Dial("unix", socket(dir))
		if err == nil {
			return &Remote{client}, nil
		}
		if system.Sleep(ctx, 20*time.Millisecond) != nil {
			return nil, fmt.Errorf("reach the child of %s: %w", dir, err)
		}
	}
}

// Ready reports whether the child can generate load now.
func (r *Remote) Ready(ctx context.Context) (bool, error) {
	var ready bool
	err := r.call(ctx, "Child.Ready", Nothing{}, &ready)
	return ready, err
}

// Run generates load in the child.
func (r *Remote) Run(ctx context.Context, p load.Phase) (load.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, p.Limit()+10*time.Second)
	defer cancel()
	var result load.Result
	err := r.call(ctx, "Child.Run", p, &result)
	return result, err
}

// Replace calls the method of the child's [Member].
func (r *Remote) Replace(ctx context.Context, lost int) error {
	return r.call(ctx, "Child.Replace", lost, &Nothing{})
}

// Progress calls the method of the child's [Member].
func (r *Remote) Progress(ctx context.Context) (progress uint64, err error) {
	err = r.call(ctx, "Child.Progress", Nothing{}, &progress)
	return progress, err
}

// Close closes the connection. It does not stop the child.
func (r *Remote) Close() { _ = r.client.Close() }

func (r *Remote) call(ctx context.Context, method string, args, reply any) error {
	call := r.client.Go(method, args, reply, make(chan *rpc.Call, 1))
	select {
	case <-call.Done:
		return call.Error
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
