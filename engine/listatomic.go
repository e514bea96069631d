package engine

import (
	"context"

	"paxos/internal/node"
)

// AppendAtomic appends payloads at consecutive indexes, or none of them; see node.Server.AppendAtomic.
// It is for package server, and only for clusters without a Machine.
func (l List) AppendAtomic(ctx context.Context, a node.Atomic, payloads [][]byte) ([]Placed, error) {
	if err := l.readyToChange(ctx); err != nil {
		return nil, err
	}
	placed, err := l.node.AppendAtomic(ctx, a, payloads)
	return placed, tagged(err)
}
