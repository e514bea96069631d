package engine

import (
	"context"
	"sync"
)

// watched is a value whose watchers receive its changes. The zero value is ready for use.
type watched[T any] struct {
	clone func(T) T // gives each watcher a copy of its own; nil: T refers to no memory

	mu       sync.Mutex
	now      T
	closed   bool
	watchers map[chan T]func() bool // each with the function that detaches it from its context
}

// get returns the value, which must not be modified.
func (w *watched[T]) get() T {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now
}

// set does not block, so the node's loop may call it.
func (w *watched[T]) set(now T) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now = now
	for c := range w.watchers {
		w.send(c)
	}
}

// repeat sends the value to all watchers again.
func (w *watched[T]) repeat() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c := range w.watchers {
		w.send(c)
	}
}

// send replaces a value that a watcher has not received yet. The caller holds mu.
func (w *watched[T]) send(c chan T) {
	now := w.now
	if w.clone != nil {
		now = w.clone(now)
	}
	select {
	case <-c:
	default:
	}
	c <- now // does not block: all senders hold mu
}

// watch returns a channel with the value and its changes, which is closed when ctx ends, or by close.
func (w *watched[T]) watch(ctx context.Context) <-chan T {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := make(chan T, 1)
	if w.closed {
		close(c)
		return c
	}
	if w.watchers == nil {
		w.watchers = make(map[chan T]func() bool)
	}
	w.watchers[c] = context.AfterFunc(ctx, func() { w.drop(c) })
	w.send(c)
	return c
}

func (w *watched[T]) drop(c chan T) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.watchers[c] != nil {
		delete(w.watchers, c)
		close(c)
	}
}

// close ends all watchers, and those that come later.
func (w *watched[T]) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	for c, detach := range w.watchers {
		detach() // the context would keep the whole engine in memory
		close(c)
	}
	clear(w.watchers)
}
