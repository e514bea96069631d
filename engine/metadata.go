package engine

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"paxos/internal/core/notes"
	"paxos/internal/discovery"
)

// SetMetadata replicates a value of up to 1 KiB for this member, such as the address of its HTTP
// server. It lasts until it is set again or the member is removed. The node needs a Machine.
//
// Errors are those of Propose.
func (e *Engine) SetMetadata(ctx context.Context, value string) error {
	if len(value) > notes.MaxMetadata {
		return outcome(fmt.Errorf("%w: metadata of %d bytes, the limit is %d", ErrTooLong, len(value), notes.MaxMetadata))
	}
	if err := e.ready(ctx); err != nil {
		return notStored(ctx, err)
	}
	if err := e.allowNotes(ctx); err != nil {
		return notStored(ctx, err)
	}
	_, err := e.proposeNote(ctx, notes.Metadata(e.ID(), notes.Qualify(e.identity.Cluster, value), discovery.IDs(e.memberList.get())))
	return err
}

// Metadata returns the value that a member has set, as far as this node knows, or "". After a Read, it
// includes all values that were set before the Read. e.Metadata(e.Leader().ID) is that of the leader.
func (e *Engine) Metadata(id NodeID) string {
	if !slices.ContainsFunc(e.memberList.get(), func(m Member) bool { return m.ID == id }) {
		return ""
	}
	return e.notes.Load().MetadataOf(e.identity.Cluster, id)
}

// WatchMembers returns a channel that receives the members immediately, and after every change of
// them or their Metadata. Like that of WatchLeader, it holds only the newest value, and is closed when
// ctx or the engine ends.
func (e *Engine) WatchMembers(ctx context.Context) <-chan []Member { return e.memberList.watch(ctx) }

// onNotes is called by the reader when the term or the metadata may have changed.
func (e *Engine) onNotes(now notes.State) {
	if before := e.notes.Swap(&now); !maps.Equal(before.Metadata, now.Metadata) {
		e.memberList.repeat()
	}
}
