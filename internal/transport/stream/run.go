package stream

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"paxos/internal/base/rtt"
	"paxos/internal/sys/httpx"
)

// run keeps the peer connected until ctx ends.
func (p *peer) run(ctx context.Context) {
	pauses := 0
	failures := 0
	wasRefused := false
	for {
		began, atOnce := time.Now(), false
		l, err := p.reach(ctx)
		if err == nil {
			connected := time.Now()
			err = p.serve(ctx, l)
			began = time.Now()
			if began.Sub(connected) > backoffMax { // a connection that closes early may do so repeatedly
				pauses, failures, atOnce = 0, 0, true
			}
		}
		if ctx.Err() != nil {
			return
		}
		p.mu.Lock()
		p.lastError = err.Error()
		p.wrongToken = errors.Is(err, httpx.ErrPeerToken)
		newlyRefused := p.wrongToken && !wasRefused // the first failure may have been that the peer was down
		wasRefused = p.wrongToken
		p.mu.Unlock()
		if failures++; failures == 1 || newlyRefused {
			p.log.Warn("a peer is not connected; retrying", "error", err)
		}
		if !atOnce {
			p.wait(ctx, redialAfter(pauses)-time.Since(began)) // the interval includes the time of the attempt
			pauses++
		}
	}
}

// serve sends on a connection until it closes, and returns the reason.
func (p *peer) serve(ctx context.Context, l *link) error {
	var listening sync.WaitGroup
	defer listening.Wait()
	gone := make(chan error, 1)
	listening.Go(func() { gone <- l.listen() })
	defer context.AfterFunc(ctx, func() { abort(l.conn) })()
	p.attach(l)
	return p.detach(l, p.writeQueue(ctx, l, gone))
}

// writeQueue writes the queue when it is not empty.
func (p *peer) writeQueue(ctx context.Context, l *link, gone <-chan error) error {
	for {
		select {
		case <-p.queueReady:
			if err := p.flush(l); err != nil {
				return err
			}
		case err := <-gone:
			return err
		case <-ctx.Done():
			return errRemoved
		}
	}
}

// wait waits for the next attempt, or until the peer connects to this server.
func (p *peer) wait(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return // see ensure.NoExpiredTimer
	}
	select {
	case <-time.After(d):
	case <-p.dialNow:
	case <-ctx.Done():
	}
}

// redialAfter returns the interval between two attempts. It subtracts a random
// part of up to one half, so that servers do not reconnect simultaneously.
func redialAfter(pauses int) time.Duration {
	d := rtt.BackOff(backoffMin, backoffMax, pauses)
	return d - rand.N(d/2)
}
