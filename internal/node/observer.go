package node

import (
	"context"

	"paxos/internal/node/membership"
	"paxos/internal/node/meter"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
)

// Observer temporarily takes part in a cluster of multicast roles, to read or change its members.
// It is a learner that writes nothing to disk, and keeps only the sessions and members of the list.
type Observer struct{ server *Server }

// StartObserver starts an observer. Options.Self must be a learner with
// an id that no other learner has. The options for the store are ignored.
func StartObserver(o Options) (*Observer, error) {
	s, err := launch(observing(o))
	if err != nil {
		return nil, err
	}
	return &Observer{s}, nil
}

// observing returns the options of an observer for those of a learner.
func observing(o Options) Options {
	o.environment = o.environment.withDefaults()
	o.DataDir, o.Init, o.FS, o.OpenDB, o.observes = "observer", true, vfs.NewMem(o.environment.random()), kv.NewMemory().Open, true
	return o
}

// Stop stops the observer.
func (o *Observer) Stop() error { return o.server.Stop() }

// Acceptors returns the current voters and learners,
// and whether a change of the voters is in progress.
func (o *Observer) Acceptors(ctx context.Context) (members []Member, changing bool, err error) {
	if err := o.server.Barrier(ctx); err != nil {
		return nil, false, err
	}
	now := o.server.members()
	return meter.MembersOf(&now), now.Changing(), nil
}

// AddAcceptor adds an acceptor as a learner. Once the acceptor runs, with an empty store, and
// has caught up, it requests its vote itself. Its id must be higher than all ids ever used.
//
// The size of messages limits how many acceptors can be added to the initial ones.
func (o *Observer) AddAcceptor(ctx context.Context, id protocol.NodeID) error {
	return o.server.change(ctx, membership.AddAcceptor(id))
}

// RemoveAcceptor removes an acceptor, and returns when
// the acceptor is no longer needed and may be shut down. It returns ErrConflict
// unless a majority of the remaining voters is reachable and up to date.
func (o *Observer) RemoveAcceptor(ctx context.Context, id protocol.NodeID) error {
	return o.server.RemoveMember(ctx, id)
}

// ForceRemoveAcceptor is RemoveAcceptor without the check of the
// remaining voters. The cluster stops until a majority of them runs.
func (o *Observer) ForceRemoveAcceptor(ctx context.Context, id protocol.NodeID) error {
	return o.server.ForceRemoveMember(ctx, id)
}
