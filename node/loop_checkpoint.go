package node

import (
	"context"

	"paxos/protocol"
)

// logFactor bounds the log (rule 8): a checkpoint starts when the records
// logged since the last one reach logFactor times the checkpoint threshold.
// With a stable leader, they are about as large as the threshold.
const logFactor = 4

// background starts the work that is done outside the loop.
func (r *runner) background() {
	if err := r.machine.TakeRejected(); err != nil {
		r.rejected(err)
	}
	for _, f := range r.machine.takeRequests() {
		r.catchup.Offer(f)
	}
	if len(r.worker.jobs) < workerDepth-1 {
		if chunks, pieces := r.machine.TakeChunks(); len(chunks)+len(pieces) > 0 {
			r.worker.jobs <- job{transfer: r.machine.Transfer(), chunks: chunks, pieces: pieces}
			return
		}
		if copies := r.machine.takeCopies(); len(copies) > 0 {
			r.worker.jobs <- job{transfer: r.machine.Transfer(), copies: copies}
			return
		}
	}
	if r.checkpointing {
		r.offerRepair()
		return
	}
	// Under load a checkpoint is always due, so tidying may precede one, but not twice in a row.
	if !r.tidying.last && r.offerTidy() {
		return
	}
	if f := r.machine.TakeInstall(r.now(), r.store.Covered()); f != nil {
		r.write(job{transfer: r.machine.Transfer(), frozen: f, install: true})
	} else if r.checkpointDue() {
		now, pending := r.now(), r.machine.Pending()
		r.pace.delay(now, atHighRate(pending))
		j := job{alone: !r.machine.install.active, hurried: hurries(pending, now.Sub(r.frozenAt)), sweep: r.sweepStep(false)}
		j.frozen, r.frozenAt = r.machine.Freeze(r.store.Covered()), now
		r.write(j)
	} else if !r.offerRepair() && !r.offerFeatures() && !r.offerMove() {
		r.offerTidy()
	}
}

// offerMove passes a step of the move to the worker if one is due, and reports whether it did.
func (r *runner) offerMove() bool {
	if at := r.nextMove(); at == 0 || at > r.now() {
		return false
	}
	r.pace.moving = true
	r.worker.jobs <- job{move: true}
	return true
}

// offerFeatures lets the worker save what the members support, if that has changed, and reports whether it did.
func (r *runner) offerFeatures() bool {
	if !r.asksFeatures() || r.worker.waits() {
		return false
	}
	unsaved := r.machine.features.TakeUnsaved()
	if unsaved != nil {
		r.worker.jobs <- job{features: unsaved}
	}
	return unsaved != nil
}

// asksFeatures reports whether this process keeps track of what the
// members support. A Process asks only when a request needs the answer.
func (r *runner) asksFeatures() bool {
	return r.machine.features != nil && r.machine.Acceptor != nil && !r.environment.inline
}

// offerRepair passes the next step of a repair to the worker, if nothing waits for it, and reports whether it did.
func (r *runner) offerRepair() bool {
	if r.worker.waits() {
		return false
	}
	step := r.repairer.TakeWork()
	if step != nil {
		r.worker.jobs <- job{repair: step}
	}
	return step != nil
}

// checkpointDue reports whether it is time for a checkpoint.
func (r *runner) checkpointDue() bool {
	m := r.machine
	due, wanted := m.Pending() >= r.threshold || m.checkpoint < m.required.through, m.wantsCheckpoint()
	if m.witness != nil {
		due, wanted = m.advanceWitness(r.now(), due, wanted || r.votesFull()), false
	}
	return due || wanted || m.required.now || m.Logged() >= logFactor*r.threshold
}

// votesFull reports whether three quarters of the space for votes are used.
func (r *runner) votesFull() bool {
	a := r.machine.Acceptor
	open := r.machine.List.Applied() - a.TrimPoint()
	return a.Stats().Bytes >= r.Budgets.Votes/4*3 || open >= protocol.Instance(r.Budgets.Open/4*3)
}

func (r *runner) write(j job) {
	r.checkpointing, r.tidying.last = true, false
	r.worker.jobs <- j
}

// waitForCheckpoint makes the loop wait for a checkpoint that is slower than the
// decisions, so that memory stays bounded (rule 8). Messages that arrive
// meanwhile wait in the socket buffers, or are lost and retransmitted.
func (r *runner) waitForCheckpoint(ctx context.Context) error {
	for r.checkpointing && r.machine.Pending() >= 2*r.threshold {
		if more, err := r.awaitWorker(ctx.Done()); !more || err != nil {
			return err
		}
	}
	return nil
}

// awaitWorker waits until the worker has finished a job or failed. It returns
// more as false after a failure or the end, when there is nothing to wait for.
func (r *runner) awaitWorker(end <-chan struct{}) (more bool, err error) {
	if r.environment.inline {
		r.turnNow = true // as after the worker's wake
		r.worker.workNext()
		return true, r.results()
	}
	select {
	case res := <-r.worker.results:
		return true, r.onWorkResult(res)
	case <-r.failure.Done():
		return false, r.failure.reason()
	case <-end:
		return false, nil
	}
}

// results handles the results of the other goroutines, and returns their failure, if any.
func (r *runner) results() error {
	for {
		select {
		case res := <-r.worker.results:
			if err := r.onWorkResult(res); err != nil {
				return err
			}
		default:
			return r.failure.reason()
		}
	}
}

// onWorkResult handles the result of a job.
func (r *runner) onWorkResult(res result) error {
	if res.frozen != nil {
		r.checkpointing = false
	}
	r.pace.backlog = res.backlog
	r.tidied(res)
	switch {
	case res.unsaved != nil:
		r.Log.Warn("cannot save what the members support", "error", res.unsaved)
	case res.repair != nil:
		r.repairer.Done(r.now(), res.repair)
	case res.move:
		r.pace.moved(r.now(), res.moved)
	case res.rejected != nil:
		r.rejected(res.rejected)
		r.machine.RejectTransfer(r.now(), res.transfer)
	case res.frozen == nil:
	case res.install:
		return r.installed(res.frozen)
	default:
		r.machine.Checkpointed(res.frozen)
	}
	return nil
}

// rejected logs and counts a fetched checkpoint that cannot be used.
func (r *runner) rejected(why error) {
	r.Log.Warn("a peer's checkpoint was not installed", "error", why)
	r.meter.rejected++
}

func (r *runner) installed(f *Frozen) error {
	if err := r.machine.Installed(r.now(), f); err != nil {
		return err
	}
	r.meter.installed++
	r.Log.Info("installed a peer's checkpoint", "instance", f.Checkpoint.Applied, "length", r.machine.List.Length())
	if r.feed != nil {
		r.feed.restored(r.machine.List)
	}
	return nil
}
