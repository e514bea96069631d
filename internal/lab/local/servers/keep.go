package servers

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/internal/base/rtt"
	"paxos/internal/sys/system"
)

// Delays before Keep restarts a server: the first one, the longest one, and
// the running time after which the delay starts at the first one again.
const (
	backOffMin   = 200 * time.Millisecond
	backOffMax   = 10 * time.Second
	backOffReset = 30 * time.Second
)

// Ended reports that a server exited by itself, and why.
type Ended struct {
	Server int // see Cluster.Number
	Code   int // exit code; -1 after a signal
	Err    error
}

func (e *Ended) Error() string { return e.Err.Error() }
func (e *Ended) Unwrap() error { return e.Err }

// Keep watches the running servers until ctx ends. If restart is nil, Keep returns
// an *[Ended] for the first server that exits by itself. Otherwise it calls
// restart with the *Ended and a delay, and restarts the server after that delay.
func (c *Cluster) Keep(ctx context.Context, restart func(*Ended, time.Duration)) error {
	watched, ctx := errgroup.WithContext(ctx)
	for i := 1; i <= c.Count(); i++ {
		watched.Go(func() error { return c.keep(ctx, i, restart) })
	}
	return watched.Wait()
}

// keep watches one server.
func (c *Cluster) keep(ctx context.Context, i int, restart func(*Ended, time.Duration)) error {
	failures := 0
	for {
		p := c.Process(i)
		if p == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-p.Done():
		}
		err := p.Unexpected()
		if err == nil {
			return nil // a stop was requested
		}
		ended := &Ended{Server: c.Number(i), Code: p.ExitCode(), Err: err}
		if restart == nil {
			return ended
		}
		p.ExpectExit()
		if time.Since(p.Began()) > backOffReset {
			failures = 0
		}
		pause := rtt.BackOff(backOffMin, backOffMax, failures)
		restart(ended, pause)
		if system.Sleep(ctx, pause) != nil {
			return nil
		}
		failures++
		if err := c.Start(i); err != nil {
			return fmt.Errorf("restart a server: %w", err)
		}
	}
}
