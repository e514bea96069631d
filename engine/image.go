package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/core/large"
	"paxos/internal/sys/system"
)

// errNoMachine is returned by calls that only a node with a Machine has.
var errNoMachine = errors.New("this node has no Machine")

// TakeImage makes this node write an image of its machine, whatever Options.SnapshotBytes is. It returns
// when the store has an image of all commands that the machine had applied before the call, so it writes
// none if there is no new command. It needs a majority only while a large command is incomplete. It waits for that
// command, and ends it (ErrBusy) once it has made no progress for 2 s, or after 20 s.
//
// The error is ctx's, ErrStopped, or that of the machine's Snapshot.
func (e *Engine) TakeImage(ctx context.Context) error {
	if err := e.ready(ctx); err != nil {
		return fmt.Errorf("take an image: %w", err)
	}
	if e.reader == nil {
		return fmt.Errorf("take an image: %w", errNoMachine)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go e.voidAbandoned(ctx)
	if err := e.reader.TakeImage(ctx, e.node); err != nil {
		return fmt.Errorf("take an image: %w", err)
	}
	return nil
}

const (
	// abandonedAfter is how long the incomplete commands must have got no data to count as abandoned.
	abandonedAfter = 2 * time.Second
	// abandonedRounds limits these waits, because further commands may be abandoned all the time.
	abandonedRounds = 10
)

// voidAbandoned makes the large commands void that hold up an image, until ctx ends. A node cannot
// just ignore their data: the sender may only be slow, and all nodes must agree on its last part.
func (e *Engine) voidAbandoned(ctx context.Context) {
	for round := 1; ; round++ {
		before := e.reader.IncompleteEnd()
		if system.Sleep(ctx, abandonedAfter) != nil {
			return
		}
		// The rest of a command may be decided, and not applied yet. Or the wait is for a slow snapshot.
		if e.Read(ctx) != nil || e.reader.Writing() {
			continue
		}
		if end := e.reader.IncompleteEnd(); end != 0 && (end == before || round%abandonedRounds == 0) {
			_, _ = e.node.AppendParts(ctx, large.Padding()) // the next round repeats it
		}
	}
}

// imagesMayPass reports whether an image may reach beyond the last command.
// The image must then hold the position of a Durable machine, which is among the notes.
func (e *Engine) imagesMayPass() bool {
	return resolve(e.options.Machine).Applied == nil || e.hasNotes()
}
