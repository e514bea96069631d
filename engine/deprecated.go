package engine

import (
	"context"

	"paxos/list"
	"paxos/node"
	"paxos/protocol"
)

// ErrPlace is ErrNotMember.
//
// Deprecated: use ErrNotMember.
var ErrPlace = ErrNotMember

// Failed returns Done.
//
// Deprecated: use Done. The channel is closed after a clean Stop, too; Err returns the difference.
func (e *Engine) Failed() <-chan struct{} { return e.Done() }

// Append appends payloads to the list.
//
// Deprecated: use List.Append.
func (e *Engine) Append(ctx context.Context, payloads [][]byte) ([]node.Placed, error) {
	return e.List().Append(ctx, payloads)
}

// OpenSession opens a session of the list.
//
// Deprecated: use List.OpenSession.
func (e *Engine) OpenSession(ctx context.Context, nonce protocol.Nonce) (protocol.SessionID, error) {
	return e.List().OpenSession(ctx, nonce)
}

// AppendIn appends payloads to the list in a session.
//
// Deprecated: use List.AppendIn.
func (e *Engine) AppendIn(ctx context.Context, s protocol.SessionID, first protocol.Seq, payloads [][]byte) ([]node.Placed, error) {
	return e.List().AppendIn(ctx, s, first, payloads)
}

// Barrier is Read with a machine, and List.Barrier without one.
//
// Deprecated: use Read or List.Barrier. To wait for this node's commands in flight, use Settle.
func (e *Engine) Barrier(ctx context.Context) error {
	if e.options.Machine != nil {
		return e.Read(ctx)
	}
	return e.List().Barrier(ctx)
}

// View returns the list.
//
// Deprecated: use List.View.
func (e *Engine) View() list.View { return e.List().View() }

// Applied returns the instance of the View.
//
// Deprecated: use List.Applied.
func (e *Engine) Applied() protocol.Instance { return e.List().Applied() }

// Snapshot returns the head of the list and the View.
//
// Deprecated: use List.Snapshot.
func (e *Engine) Snapshot(ctx context.Context) (head []byte, view list.View, err error) {
	return e.List().Snapshot(ctx)
}

// Chunk returns a part of the list.
//
// Deprecated: use List.Chunk.
func (e *Engine) Chunk(n uint64) ([]byte, error) { return e.List().Chunk(n) }

// Changed returns a channel that is closed when the list has changed.
//
// Deprecated: use List.Changed.
func (e *Engine) Changed() <-chan struct{} { return e.List().Changed() }
