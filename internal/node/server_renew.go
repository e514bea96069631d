package node

import (
	"context"

	"paxos/internal/node/membership"
	"paxos/protocol"
)

// RenewMember replaces a member whose store is lost by a new one of the same kind at the same address, which has no vote
// until it has caught up. It returns when the old one is gone. Renewing it again has no effect. It returns ErrConflict for one of
// fewer than three voters, and unless a majority of the other voters is reachable and up to date.
func (s *Server) RenewMember(ctx context.Context, id protocol.NodeID) error {
	return s.change(ctx, membership.Renew(id))
}

// Evict drops the store's files from the kernel's cache, so that the next reads show what the disk has.
func (s *Server) Evict() { s.loop.store.Reader.Evict() }
