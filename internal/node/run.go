package node

import (
	"context"
	"errors"
	"fmt"

	"paxos/internal/core/health"
	"paxos/internal/node/inspectsocket"
	"paxos/internal/sys/logger"
	"paxos/storage"
)

// Run runs one acceptor, proposer or learner until ctx is cancelled, and then shuts
// it down cleanly: gathered records are made durable, a checkpoint is written, and
// the store is closed. Run then returns nil. An error means that the process must
// not continue, for example because the disk failed or the store does not match.
func Run(ctx context.Context, o Options) error {
	var logOwner logger.Owner
	o.Log, logOwner = logger.Queued(o.Log)
	defer logOwner.Close()
	e, err := open(o)
	if err != nil {
		return o.reader().Err(err)
	}
	e.loop.announce()
	e.loop.start()
	err = e.loop.run(ctx)
	if errors.Is(err, errUnconfirmed) { // the store is sound, so it is closed cleanly
		return errors.Join(e.loop.stop(nil), err)
	}
	return o.reader().Err(e.loop.stop(err))
}

// announce lets the components publish and log the restored state.
func (l *loop) announce() {
	now := l.now()
	for _, c := range l.components {
		c.start(now)
	}
}

// start starts the other goroutines.
func (l *loop) start() {
	l.goroutines.Go(l.disk.Run)
	l.goroutines.Go(l.background.worker.run)
	l.goroutines.Go(l.background.peers.Run)
	l.goroutines.Go(l.integrity.upkeep.runScrubber)
	l.goroutines.Go(l.integrity.upkeep.runFlushes)
	if l.o.FS == nil && l.o.OpenDB == nil && !l.o.NoInspect {
		l.inspectSocket = inspectsocket.Open(l.o.DataDir, l.store, l.o.Log, l.recorder.await)
	}
	if l.feed != nil {
		go l.feed.run() // feed.close waits for it, up to a limit
	}
}

// stop ends the goroutines and closes the store: after a failure as
// it is, otherwise with everything durable and a last checkpoint.
func (l *loop) stop(cause error) error {
	defer l.o.Probe.Detach()
	err := cause
	switch {
	case err == nil:
		if l.machine.HandOver(l.now(), health.Stopping, 0) {
			l.out.Send(l.machine.Output().Now)
		}
		l.o.environment.scheduler.beforeWait(l.disk.CommitAll)
		l.disk.Drain()
		err = l.background.drain()
	case errors.Is(err, ErrDiverged):
		err = errors.Join(err, l.store.Notes.MarkDiverged())
	case errors.Is(err, storage.ErrOutdated):
		err = errors.Join(err, l.store.Notes.MarkOutdated())
	}
	l.disk.Close()
	for _, c := range l.components {
		c.stop()
	}
	if l.feed != nil {
		if e := l.feed.close(); !errors.Is(err, e) { // otherwise it is the cause
			err = errors.Join(err, e)
		}
	}
	l.goroutines.Wait()
	l.inspectSocket.Close()
	err = errors.Join(err, l.o.Transport.Close())
	if e := l.closeStore(err); e != nil && err == nil {
		err = fmt.Errorf("close the store in %s: %w", l.o.DataDir, e)
	}
	l.o.Log.Info("stopped", withoutZeros(l.counters())...)
	return err
}

// closeStore closes the store with a last checkpoint, or as it is after a failure.
func (l *loop) closeStore(cause error) error {
	if cause != nil || l.outputBehind() {
		return l.store.Close(nil)
	}
	l.integrity.upkeep.scrubber.Save()
	l.integrity.upkeep.saveSightings()
	final, err := l.background.worker.finish(l.machine.Freeze(l.store.Covered()))
	if err != nil {
		return errors.Join(err, l.store.Close(nil))
	}
	if err := l.store.Close(&final); err != nil {
		return err
	}
	if checkpointed := l.o.environment.watch.Checkpointed; checkpointed != nil {
		checkpointed(final.Applied)
	}
	return nil
}
