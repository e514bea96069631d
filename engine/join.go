package engine

import (
	"context"
	"fmt"

	"paxos/internal/sys/config"
)

// errNotJoined is returned by calls that cannot wait until the node has joined.
var errNotJoined = fmt.Errorf("%w: this node waits to be added", ErrNotMember)

// joinLater listens, and starts the node in the background once it has been added.
func (e *Engine) joinLater(first config.Servers) (err error) {
	if err := e.options.checkNew(byJoin); err != nil {
		return err
	}
	if e.peers, err = listenForPeers(&e.options); err != nil {
		return err
	}
	e.goroutines.Go(func() {
		err := e.openRepaired(e.life, first)
		switch {
		case err == nil:
			e.run()
		case e.life.Err() == nil: // otherwise Stop has ended the wait
			e.failure = err
			go e.end(nil)
		}
	})
	e.servePeers(e.options.Log)
	return nil
}

// hasJoined reports whether the node has been started. It stays true after the end.
func (e *Engine) hasJoined() bool {
	select {
	case <-e.joined:
		return true
	default:
		return false
	}
}

// ready waits until the node has been started. Every call that needs the node begins with it, or with hasJoined.
func (e *Engine) ready(ctx context.Context) error {
	if e.hasJoined() {
		return nil
	}
	select {
	case <-e.joined:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", errNotJoined, context.Cause(ctx))
	case <-e.life.Done():
		return ErrStopped
	}
}

// readyToChange is ready for calls whose errors have an outcome.
func (e *Engine) readyToChange(ctx context.Context) error {
	if err := e.ready(ctx); err != nil {
		return outcomeError{ErrNotDone, err}
	}
	return nil
}

// lookBeforeJoin calls look if the node has not been started, which then waits for it. It reports whether it did.
func (e *Engine) lookBeforeJoin(look func()) bool {
	if e.hasJoined() {
		return false
	}
	e.joining.RLock()
	defer e.joining.RUnlock()
	if e.hasJoined() {
		return false
	}
	look()
	return true
}
