package engine

import (
	"context"

	"paxos/internal/node"
)

// Leader is the current leader, as far as a node knows. Every node
// accepts every command, so programs rarely need it. Two nodes may briefly
// believe that they lead: for work that only one may do, see Engine.Term. Its fields are:
//
//	ID     the NodeID of the leader; 0: unknown
//	Leads  whether this node leads
type Leader = node.Leader

// Leader returns the current leader, as far as this node knows.
func (e *Engine) Leader() Leader { return e.leaders.get() }

// WatchLeader returns a channel that receives the current leader immediately and
// after every change. It holds one Leader, always the newest: a slow receiver misses
// intermediate ones, but never the last. It is closed when ctx or the engine ends. When the
// engine ends, the last Leader is the zero one.
func (e *Engine) WatchLeader(ctx context.Context) <-chan Leader { return e.leaders.watch(ctx) }
