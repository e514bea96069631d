package recovery

import (
	"context"
	"fmt"
	"iter"

	"paxos/internal/large"
	"paxos/list"
	"paxos/server/listclient"
	"paxos/storage"
)

// Invariant: a new member begins only with values that the cluster has at the same indexes.
//
// Equal ids do not show that. If all servers are put back to a snapshot, a later backup keeps
// their ids, but not their history. And a server never fetches the chunks that it has brought along.

// lister is a Cluster whose whole list can be read.
type lister interface {
	List(ctx context.Context, from uint64) iter.Seq2[listclient.Entry, error]
}

// compareValues returns an error unless the cluster has each value of the source, or has trimmed it.
func compareValues(ctx context.Context, source Source, cluster lister) error {
	next, stop := iter.Pull2(cluster.List(ctx, listclient.FromFirst))
	defer stop()
	theirs, err, more := next()
	return eachValue(source, func(index uint64, own list.Entry) error {
		switch {
		case err != nil:
			return fmt.Errorf("compare %s with the cluster's list: %w; try again, or get the list from the running servers (paxos repair rebuild, without --from)", source.About(), err)
		case !more || theirs.Index > index: // trimmed: Join.agrees has compared the lengths
			return nil
		case theirs.Index < index, !large.StandsFor(own.Payload, theirs.Value.Payload()):
			return differsAt(theirs.Index, source)
		}
		theirs, err, more = next()
		return nil
	})
}

func differsAt(index uint64, source Source) error {
	return fmt.Errorf("%w: entry %d of %s differs from the cluster's: the lists differ", storage.ErrForeign, index, source.About())
}

// eachValue calls each for the retained values of a source without an image. A large value appears as its reference.
func eachValue(source Source, each func(index uint64, e list.Entry) error) error {
	state, err := list.RestoreState(source.Head(), list.Options{})
	if err != nil {
		return err
	}
	contents, err := source.Contents(source.Head(), storage.Image{})
	if err != nil {
		return err
	}
	// A backup returns its chunks only in order, each once.
	var chunk []byte
	unread := contents.Floor
	inOrder := func(n uint64) (_ []byte, err error) {
		for ; unread <= n && err == nil; unread++ {
			chunk, err = contents.Chunk(unread)
		}
		return chunk, err
	}
	view := state.View()
	return view.ReadValues(view.Front().First, list.NewChunkCache(inOrder, 0), each)
}
