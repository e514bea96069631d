package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"paxos/node/internal/inspectsocket"
)

// Run runs one acceptor, proposer or learner until ctx is cancelled, and then shuts
// it down cleanly: gathered records are made durable, a checkpoint is written, and
// the store is closed. Run then returns nil. An error means that the process must
// not continue, for example because the disk failed or the store does not match.
func Run(ctx context.Context, o Options) error {
	r, err := open(o)
	if err != nil {
		return err
	}
	r.announceStart()
	r.start()
	err = r.loop(ctx)
	return r.stop(err)
}

// announceStart publishes and logs the restored state.
func (r *runner) announceStart() {
	if r.mailbox != nil {
		r.published.publish(r.machine)
		r.notifyMembers()
	}
	if r.feed != nil {
		r.feed.restored(r.machine.List)
	}
	r.logStart()
	if r.Probe != nil {
		r.Probe.attach(r.Transport.Wake, r.addLive, r.figures(r.now()))
	}
}

// start starts the other goroutines.
func (r *runner) start() {
	r.goroutines.Go(r.disk.Run)
	r.goroutines.Go(r.worker.run)
	r.goroutines.Go(r.catchup.Run)
	r.goroutines.Go(r.upkeep.runScrubber)
	r.goroutines.Go(r.upkeep.runEndSync)
	if r.FS == nil && r.OpenDB == nil && !r.NoInspect {
		r.inspectSocket = inspectsocket.Open(r.DataDir, r.store, r.Log)
	}
	if r.feed != nil {
		go r.feed.run() // feed.close waits for it, up to a limit
	}
}

// stop ends the goroutines and closes the store: after a failure as
// it is, otherwise with everything durable and a last checkpoint.
func (r *runner) stop(cause error) error {
	defer r.Probe.detach()
	err := cause
	switch {
	case err == nil:
		r.handOver()
		err = r.drain()
	case errors.Is(err, ErrDiverged):
		err = errors.Join(err, r.store.MarkDiverged())
	}
	close(r.upkeep.stop)
	r.disk.Close()
	close(r.worker.jobs)
	r.catchup.Close()
	if r.feed != nil {
		if e := r.feed.close(); !errors.Is(err, e) { // otherwise it is the cause
			err = errors.Join(err, e)
		}
	}
	r.goroutines.Wait()
	r.inspectSocket.Close()
	r.leaderPort.Close()
	err = errors.Join(err, r.Transport.Close())
	if e := r.closeStore(err); e != nil && err == nil {
		err = fmt.Errorf("close the store in %s: %w", r.DataDir, e)
	}
	r.Log.Info("stopped", withoutZeros(r.counters())...)
	return err
}

// withoutZeros returns the fields of a log line without the counters that are 0. The position in the list always stays.
func withoutZeros(fields []any) (kept []any) {
	for field := range slices.Chunk(fields, 2) {
		if field[0] == "applied" || field[0] == "length" || fmt.Sprint(field[1]) != "0" {
			kept = append(kept, field...)
		}
	}
	return kept
}

// closeStore closes the store with a last checkpoint, or as it is after a failure.
func (r *runner) closeStore(cause error) error {
	if cause != nil {
		return r.store.Close(nil)
	}
	r.upkeep.scrubber.Save()
	final, err := r.worker.finish(r.machine.Freeze(r.store.Covered()))
	if err != nil {
		return errors.Join(err, r.store.Close(nil))
	}
	if err := r.store.Close(&final); err != nil {
		return err
	}
	if r.environment.watch.Checkpointed != nil {
		r.environment.watch.Checkpointed(final.Applied)
	}
	return nil
}

// drain waits until the disk and the worker have finished their work.
func (r *runner) drain() error {
	r.disk.Drain()
	for r.environment.inline && r.worker.waits() && r.failure.reason() == nil {
		r.worker.workNext()
	}
	for r.checkpointing && r.failure.reason() == nil {
		if _, err := r.awaitWorker(nil); err != nil {
			return err
		}
	}
	return r.failure.reason()
}

// handOver transfers the leadership before a clean shutdown.
func (r *runner) handOver() {
	if p := r.machine.Proposer; p != nil && p.TransferLeadership(r.now(), 0, &r.machine.out) {
		r.out.Send(r.machine.out.Now)
	}
}
