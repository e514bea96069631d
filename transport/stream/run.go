package stream

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"paxos/internal/base/rtt"
)

// run keeps the peer connected until ctx ends.
func (p *peer) run(ctx context.Context) {
	pauses := 0
	failures := 0
	direct := &route{dial: p.t.options.Dial}
	for p.awaitIdle(ctx) {
		began, atOnce := time.Now(), false
		l, err := p.connect(ctx, direct)
		if err == nil {
			p.log.Info("connected to a peer")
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
		if !p.noteFailure(err) {
			failures = 0
			continue
		}
		if failures++; failures == 1 {
			p.log.Warn("a peer is not connected; retrying", "error", err)
		}
		if !atOnce {
			p.wait(ctx, redialAfter(pauses)-time.Since(began)) // the interval includes the time of the attempt
			pauses++
		}
	}
}

// noteFailure records why the peer is not connected. It returns false if dialBack has connected meanwhile.
func (p *peer) noteFailure(err error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.link == nil {
		p.lastError = err.Error()
	}
	return p.link == nil
}

// takeTurn waits for the right to upgrade a connection and send on it, and reports whether that came before the
// end of ctx. At the peer, a second upgrade would replace the connection in use.
func (p *peer) takeTurn(ctx context.Context) bool {
	select {
	case p.turn <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (p *peer) endTurn() { <-p.turn }

// awaitIdle waits until no route has the turn. It returns false if ctx has ended.
func (p *peer) awaitIdle(ctx context.Context) bool {
	if p.takeTurn(ctx) {
		p.endTurn()
	}
	return ctx.Err() == nil
}

// serve sends on a connection until it closes, and returns the reason.
func (p *peer) serve(ctx context.Context, l *link) error {
	defer p.endTurn()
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
