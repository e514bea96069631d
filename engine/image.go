package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"paxos/internal/version"
	"paxos/node"
)

// errNoMachine is returned by calls that only a node with a Machine has.
var errNoMachine = errors.New("this node has no Machine")

// TakeImage makes this node write an image of its machine, whatever Options.SnapshotBytes is. It returns
// when the store has an image of all commands that the machine had applied before the call, so it writes
// none if there is no new command. It needs no majority, but waits while a large command is incomplete.
//
// The error is ctx's, ErrStopped, or that of the machine's Snapshot.
func (e *Engine) TakeImage(ctx context.Context) error {
	if err := e.ready(ctx); err != nil {
		return fmt.Errorf("take an image: %w", err)
	}
	if e.reader == nil {
		return fmt.Errorf("take an image: %w", errNoMachine)
	}
	if err := e.reader.TakeImage(ctx, e.node); err != nil {
		return fmt.Errorf("take an image: %w", err)
	}
	return nil
}

// imagesMayPass reports whether an image may reach beyond the last command. Before version 3,
// a node fails if a Durable machine has another position after Restore than the image.
func (e *Engine) imagesMayPass() bool {
	if resolve(e.options.Machine).Applied == nil {
		return true
	}
	st, err := e.node.StatusContext(e.life)
	earlier := func(v node.MemberVersion) bool { return version.Number(cmp.Or(v.Hold, v.Version)) < version.V3 }
	return err == nil && len(st.Versions) == len(st.Members) && !slices.ContainsFunc(st.Versions, earlier)
}
