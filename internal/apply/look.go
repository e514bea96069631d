package apply

import (
	"context"
	"fmt"
	"slices"

	"paxos/internal/node"
)

// Look calls f while the machine does not change. It returns an error
// if ctx ends before that, or if the machine could not be restored.
func (r *Reader) Look(ctx context.Context, f func()) error {
	if err := r.holdStill(ctx); err != nil {
		return err
	}
	defer r.applying.RUnlock()
	if r.restoreErr != nil {
		return fmt.Errorf("the state machine has no valid state: %w", r.restoreErr)
	}
	f()
	return nil
}

// refuseAccess makes Look fail, because the machine's state is not the cluster's.
func (r *Reader) refuseAccess(reason error) {
	r.applying.Lock()
	defer r.applying.Unlock()
	r.restoreErr = reason
}

// holdStill locks applying for reading.
func (r *Reader) holdStill(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if r.applying.TryRLock() {
		return nil
	}
	defer r.looking.Add(-1)
	if r.looking.Add(1) > MaxWaiting && ctx.Done() != nil { // a caller without a context expects no error
		return node.ErrBusy
	}
	if r.applying.RLock(ctx) != nil {
		return fmt.Errorf("the state machine is busy: %w", context.Cause(ctx))
	}
	return nil
}

// letLook lets waiting callers look at the machine. So they wait for one command, not for a batch.
func (r *Reader) letLook() {
	if r.looking.Load() > 0 {
		r.applying.Unlock() // waiting readers get the lock
		r.applying.Lock()
	}
}

// mark is a Read that waits until everything below index is applied.
type mark struct {
	index uint64
	done  chan struct{}
}

// passed wakes the Reads that wait for what is now applied.
func (r *Reader) passed() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.marks = slices.DeleteFunc(r.marks, func(m mark) bool {
		passed := m.index <= r.next.Load()
		if passed {
			close(m.done)
		}
		return passed
	})
}

// endCheck ends the wait of AwaitCheck. Only its first call counts.
func (r *Reader) endCheck(err error) {
	r.checking.Do(func() {
		r.checkErr = err
		close(r.checked)
	})
}

// AwaitCheck waits until it is known that the machine's position exists in the cluster's list. Until
// then, the position says nothing about what the machine has applied.
func (r *Reader) AwaitCheck(ctx context.Context) error {
	select {
	case <-r.checked:
	case <-ctx.Done():
		return fmt.Errorf("read: the state machine was not checked in time: %w", context.Cause(ctx))
	}
	if r.checkErr != nil {
		return fmt.Errorf("read: %w", r.checkErr)
	}
	return nil
}

// Wait waits until everything below index is applied.
func (r *Reader) Wait(ctx context.Context, server Server, index uint64) error {
	done, err := r.mark(index)
	if err != nil || done == nil {
		return err
	}
	select {
	case <-done:
	case <-ctx.Done():
		r.unmark(done)
		return fmt.Errorf("read: the state machine did not catch up in time: %w", context.Cause(ctx))
	case <-server.Failed(): // the machine may hang
		r.unmark(done)
		return fmt.Errorf("read: %w", node.ErrStopped)
	}
	if r.next.Load() >= index {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return fmt.Errorf("read: %w", r.ended)
}

// mark returns a channel that is closed when everything
// below index is applied, or nil if it already is.
func (r *Reader) mark(index uint64) (chan struct{}, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next.Load() >= index {
		return nil, nil
	}
	if r.ended != nil {
		return nil, fmt.Errorf("read: %w", r.ended)
	}
	if len(r.marks) >= MaxWaiting {
		return nil, fmt.Errorf("read: %w", node.ErrBusy)
	}
	done := make(chan struct{})
	r.marks = append(r.marks, mark{index, done})
	return done, nil
}

func (r *Reader) unmark(done chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.marks = slices.DeleteFunc(r.marks, func(m mark) bool { return m.done == done })
}

// finish ends the wait of all proposals and Reads.
func (r *Reader) finish(err error) {
	if err == nil {
		err = node.ErrStopped
	}
	r.endCheck(err)
	r.failWaiting(err)
	r.results.end(err)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = err
	for _, m := range r.marks {
		close(m.done)
	}
	r.marks = nil
}
