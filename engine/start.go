package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"

	"paxos/internal/core/notes"
	"paxos/internal/sys/config"
	"paxos/internal/sys/logger"
	"paxos/storage"
)

// Start starts a node and returns when its machine has everything that this node's disk shows to
// be decided: it is restored from the newest image, unless it is Durable, and has applied the
// commands after it. See Look for what may be missing. Start does not wait for the other nodes,
// except with Join (at most 20 s; see JoinLater): operations that need a majority wait for it, within their own
// context. If the machine needs a damaged part of the store, Start waits 5 s for a copy from a peer.
// It then returns, and the machine continues after the repair. If the newest commands in the store are damaged,
// Start waits 20 s for a copy from one of the Peers. With AutoRebuild, it may wait until ctx ends.
//
// If ctx ends first, Start stops the node and returns ctx's error, at most 5 s later: if the machine
// is still in a call by then, the store remains locked until that returns. The caller must Stop the
// Engine.
//
// A node that other hosts can reach needs a secret; see Options.Token.
//
// Errors are ErrNotMember, ErrMachine, those of the store (ErrNoStore,
// ErrWrongStore, ErrLocked, ErrDamaged, ErrDiverged), and those of listening.
func Start(ctx context.Context, o Options) (*Engine, error) {
	if err := o.choosePort(); err != nil {
		return nil, err
	}
	e, err := launch(ctx, o)
	if err != nil {
		if o.Listener != nil && !o.Mount {
			_ = o.Listener.Close() // again, in some cases
		}
		return nil, o.reword(err)
	}
	if err := e.awaitMachine(ctx); err != nil {
		e.options.endLog() // a machine that hangs keeps the engine from ending
		return nil, err
	}
	return e, nil
}

// launch is Start without the wait for the machine.
func launch(ctx context.Context, o Options) (*Engine, error) {
	first, err := o.complete()
	if err != nil {
		return nil, optionsError{err}
	}
	if err := checkMethods(o.Machine, o.Log); err != nil {
		o.endLog()
		return nil, err
	}
	o.Peers = slices.Clone(o.Peers)
	e := &Engine{
		options:    o,
		sender:     newSender(),
		backups:    make(chan struct{}, maxBackups),
		ended:      make(chan struct{}),
		joined:     make(chan struct{}),
		terms:      terms{claiming: semaphore.NewWeighted(1)},
		memberList: watched[[]Member]{clone: slices.Clone[[]Member]},
	}
	e.life, e.cancel = context.WithCancel(context.Background())
	e.notes.Store(new(notes.State))
	if _, ok := o.Machine.(Batcher); ok {
		e.clock = newClock()
	}
	// A node that has a store has joined already, so it starts at once even with JoinLater.
	if _, err = storage.ReadIdentity(o.Dir); o.JoinLater && errors.Is(err, storage.ErrNotFormatted) {
		err = e.joinLater(first)
	} else {
		err = e.start(ctx, first)
	}
	if err != nil {
		e.cancel()
		o.endLog()
		return nil, err
	}
	logger.Flush(o.Log)
	return e, nil
}

// start starts a node that knows its cluster, or waits until it does.
func (e *Engine) start(ctx context.Context, first config.Servers) error {
	if err := e.openRepaired(ctx, first); err != nil {
		return errors.Join(err, e.peers.close())
	}
	e.run()
	e.servePeers(e.log)
	return nil
}

// startGrace is how long a Start whose context has ended waits for the machine to return.
const startGrace = 5 * time.Second

// awaitMachine waits until the machine has everything that was in the store at the start.
func (e *Engine) awaitMachine(ctx context.Context) error {
	if !e.hasJoined() || e.reader == nil {
		return nil
	}
	// With Mount, the peers that have a copy can answer only after Start has returned.
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.reader.Stalled(), cancel)()
	err := e.reader.Wait(waiting, e.node, e.reader.Stored())
	// A machine that is ahead of the list is checked against a majority. Where that needs no peer, as after a restore, the
	// check must come first: the program's commands would lengthen the list until a wrong machine passes.
	if err == nil && e.reader.Next() > e.node.View().Length() && len(e.Members()) == 1 {
		err = e.reader.AwaitCheck(waiting)
	}
	if err == nil || e.reader.Stalled().Err() != nil {
		return nil
	}
	select {
	case <-e.ended:
		return cmp.Or(e.Stop(), ErrStopped)
	case <-ctx.Done():
	}
	grace, endGrace := context.WithTimeout(context.WithoutCancel(ctx), startGrace)
	defer endGrace()
	return errors.Join(fmt.Errorf("start: the state machine was not restored in time: %w", context.Cause(ctx)), e.Shutdown(grace))
}
