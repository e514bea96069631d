package engine

import (
	"context"
	"sync"

	"paxos/node"
)

// Leader is the current leader, as far as a node knows. Every node
// accepts every command, so programs rarely need it. It is for work that
// one node should do, and that does no harm if two of them briefly do it. Its fields are:
//
//	ID     the NodeID of the leader; 0: unknown
//	Leads  whether this node leads
type Leader = node.Leader

// leaders informs watchers of the current leader.
type leaders struct {
	mu       sync.Mutex
	now      Leader
	closed   bool
	watchers map[chan Leader]bool
}

// set is called by the node's loop and does not block: it
// replaces a value that a watcher has not received yet.
func (l *leaders) set(now Leader) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.now = now
	for c := range l.watchers {
		select {
		case <-c:
		default:
		}
		c <- now // does not block: only set sends, and it holds mu
	}
}

func (l *leaders) watch() chan Leader {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := make(chan Leader, 1)
	if l.closed {
		close(c)
		return c
	}
	if l.watchers == nil {
		l.watchers = make(map[chan Leader]bool)
	}
	l.watchers[c] = true
	c <- l.now
	return c
}

func (l *leaders) drop(c chan Leader) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.watchers[c] {
		delete(l.watchers, c)
		close(c)
	}
}

// close informs the watchers that this node no longer knows a leader, and ends them.
func (l *leaders) close() {
	l.set(Leader{})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for c := range l.watchers {
		close(c)
	}
	clear(l.watchers)
}

// Leader returns the current leader, as far as this node knows.
func (e *Engine) Leader() Leader {
	e.leaders.mu.Lock()
	defer e.leaders.mu.Unlock()
	return e.leaders.now
}

// WatchLeader returns a channel that receives the current leader immediately and
// after every change. It holds one Leader, always the newest: a slow receiver misses
// intermediate ones, but never the last. It is closed when ctx or the engine ends. When the
// engine ends, the last Leader is the zero one.
func (e *Engine) WatchLeader(ctx context.Context) <-chan Leader {
	c := e.leaders.watch()
	context.AfterFunc(ctx, func() { e.leaders.drop(c) })
	return c
}
