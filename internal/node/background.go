package node

import (
	"context"
	"time"

	"paxos/internal/base/rank"
	"paxos/internal/core/health"
	"paxos/internal/node/catchup"
	"paxos/internal/node/machine"
	"paxos/internal/node/meter"
	"paxos/protocol"
)

// background schedules the work that is done outside the loop. The worker writes checkpoints, and
// between them does repairs, the move and tidying. Another goroutine answers peers from the store.
type background struct {
	passive
	*core
	worker *worker
	peers  *catchup.Server
	limits machine.Limits

	checkpointing bool          // the worker has a checkpoint to write
	queuedAt      protocol.Time // when it got that checkpoint
	frozenAt      protocol.Time // when the state was last frozen for a checkpoint
	pauses        pauses
	pace          pace
	intake        intake
	tidying       tidying
	turnNow       bool // another turn is due at once; the transport was woken for it
}

func newBackground(c *core, w *worker, peers *catchup.Server) *background {
	return &background{
		core:   c,
		worker: w,
		peers:  peers,
		limits: machine.Limits{Threshold: c.o.checkpointThreshold(), VoteBytes: c.o.Budgets.Votes, Open: c.o.Budgets.Open},
		pace:   pace{backlog: c.store.DB.Backlog()},
	}
}

func (b *background) tick(now protocol.Time) error {
	if b.machine.TracksFeatures() {
		b.machine.AskFeatures(now)
	}
	return nil
}

func (b *background) endTurn(ctx context.Context, now protocol.Time) error {
	b.pace.observe(now, b.machine.List.Length())
	b.offer()
	return b.waitForCheckpoint(ctx)
}

func (b *background) deadline() protocol.Time { return earliest(b.nextMove(), b.nextTidy()) }

func (b *background) stop() {
	if b.checkpointing { // after a failure; the last answers to peers must not rest for it
		b.order.Leave(rank.Writes)
	}
	close(b.worker.jobs)
	b.peers.Close()
}

// drain waits until the worker has written its checkpoint.
func (b *background) drain() error {
	b.o.environment.scheduler.beforeWait(b.worker.workAll)
	for b.checkpointing && b.failure.reason() == nil {
		if _, err := b.awaitWorker(nil); err != nil {
			return err
		}
	}
	return b.failure.reason()
}

// offer passes the requests of peers on, and gives the worker its most urgent job.
func (b *background) offer() {
	if err := b.machine.CatchUp.TakeRejected(); err != nil {
		b.rejected(err)
	}
	for _, f := range b.machine.TakeRequests() {
		b.peers.Offer(f)
	}
	// The last place in the queue stays free for a checkpoint, so that the loop does not block on passing it.
	if len(b.worker.jobs) < workerDepth-1 {
		if vote := b.machine.Founding.TakeUnsaved(b.now()); vote != nil {
			b.worker.jobs <- job{founding: vote}
			return
		}
		if chunks, pieces := b.machine.TakeChunks(); len(chunks)+len(pieces) > 0 {
			j := job{transfer: b.machine.CatchUp.Transfer(), hurried: b.intake.hurries(b.now(), chunks)}
			j.fetched = b.worker.receiver.Check(chunks, pieces, b.worker.encoder(j.hurried))
			b.worker.jobs <- j
			return
		}
		if copies := b.machine.TakeCopies(); len(copies) > 0 {
			b.worker.jobs <- job{transfer: b.machine.CatchUp.Transfer(), copies: copies}
			return
		}
	}
	if b.checkpointing {
		b.offerRepair()
		return
	}
	b.offerRead()
	// Under load a checkpoint is always due, so tidying may precede one, but not twice in a row.
	if !b.tidying.last && b.offerTidy() {
		return
	}
	if f := b.machine.TakeInstall(b.now(), b.store.Covered()); f != nil {
		b.write(job{transfer: b.machine.CatchUp.Transfer(), frozen: f, install: true})
	} else if b.machine.CheckpointDue(b.now(), b.limits) {
		b.beginCheckpoint()
	} else if !b.offerRepair() && !b.offerFeatures() && !b.offerMove() {
		b.offerTidy()
	}
}

// offerRead lets the worker compute a checksum that a replica has asked for. That leaves space for a checkpoint.
func (b *background) offerRead() {
	if b.worker.waits() {
		return
	}
	if read := b.machine.Comparer.TakeRead(); read != nil {
		b.worker.jobs <- job{read: read}
	}
}

// offerMove passes a step of the move to the worker if one is due, and reports whether it did.
func (b *background) offerMove() bool {
	if at := b.nextMove(); at == 0 || at > b.now() {
		return false
	}
	b.worker.jobs <- job{move: true, step: b.pace.begin(b.now())}
	return true
}

// offerFeatures lets the worker save what the members support, if that has changed, and reports whether it did.
func (b *background) offerFeatures() bool {
	if !b.machine.TracksFeatures() || b.worker.waits() {
		return false
	}
	unsaved := b.machine.Features.TakeUnsaved()
	if unsaved != nil {
		b.worker.jobs <- job{features: unsaved}
	}
	return unsaved != nil
}

// offerRepair passes the next step of a repair to the worker, if nothing waits for it, and reports whether it did.
func (b *background) offerRepair() bool {
	if b.worker.waits() {
		return false
	}
	step := b.integrity.repairer.TakeWork()
	if step != nil {
		b.worker.jobs <- job{repair: step}
	}
	return step != nil
}

// beginCheckpoint freezes the machine's state, and lets the worker write it.
func (b *background) beginCheckpoint() {
	now := b.now()
	pending := b.machine.Checkpoints.Pending() // before Freeze resets it
	b.pace.checkpointed(now, pending)
	j := job{noTransfer: !b.machine.CatchUp.Active(), hurried: hurries(pending, now.Sub(b.frozenAt)), sweep: b.sweepStep(false)}
	// Only this goroutine changes the state, and it does so before the records of a change are written.
	// So the frozen state reflects every record before Covered, even while a commit runs.
	j.frozen = b.machine.Freeze(b.store.Covered())
	b.frozenAt = now
	b.write(j)
}

// write passes a checkpoint to the worker, unless it would drop entries that could not be output.
func (b *background) write(j job) {
	trimmed := b.machine.FirstKept()
	if j.install { // a peer's list may begin anywhere
		trimmed = b.machine.List.Length()
	}
	if !b.outputFirst(trimmed) {
		return
	}
	b.checkpointing = true
	b.queuedAt = b.now()
	b.order.Enter(rank.Writes) // from here on, so that a move before it has this rank
	b.tidying.last = false
	b.worker.jobs <- j
}

// waitForCheckpoint makes the loop wait for a checkpoint that is slower than the
// decisions, so that memory stays bounded (rule 8). Messages that arrive
// meanwhile wait in the socket buffers, or are lost and retransmitted.
func (b *background) waitForCheckpoint(ctx context.Context) error {
	for b.checkpointing && b.machine.Checkpoints.Pending() >= 2*b.limits.Threshold {
		if b.machine.WatchHealth(b.now()) != health.DiskStalled {
			b.o.Probe.WaitsForDisk()
		}
		if more, err := b.awaitWorker(ctx.Done()); !more || err != nil {
			return err
		}
	}
	return nil
}

// awaitWorker waits until the worker has finished a job or failed, or for meter.WaitReportEvery. It returns
// more as false after a failure or the end, when there is nothing to wait for.
func (b *background) awaitWorker(end <-chan struct{}) (more bool, err error) {
	b.o.environment.scheduler.beforeWait(b.worker.workNext)
	select {
	case res := <-b.worker.results:
		b.expectPauses()
		if err := b.onWorkResult(res); err != nil {
			return false, err
		}
	case <-time.After(meter.WaitReportEvery):
	case <-b.failure.Done():
	case <-end:
		return false, nil
	}
	err = b.collect() // so that the outcome does not depend on which case was selected
	b.turnNow = true  // the worker has woken the transport
	return err == nil, err
}

// collect begins a turn. It handles the results of the other goroutines, and returns their failure, if any.
func (b *background) collect() error {
	b.turnNow = false
	b.expectPauses()
	for {
		select {
		case res := <-b.worker.results:
			if err := b.onWorkResult(res); err != nil {
				return err
			}
		default:
			return b.failure.reason()
		}
	}
}

// expectPauses makes the proposer patient with members whose checkpoints are as slow as this process's.
func (b *background) expectPauses() {
	if b.machine.Proposer == nil {
		return
	}
	now := b.now()
	if b.checkpointing {
		b.pauses.measured(now, now.Sub(b.queuedAt))
	}
	b.machine.Proposer.ExpectPauses(b.pauses.expected(now))
}

// onWorkResult handles the result of a job.
func (b *background) onWorkResult(res result) error {
	if res.frozen != nil {
		b.checkpointing = false
		b.order.Leave(rank.Writes)
	}
	b.pace.backlog = res.backlog
	if res.transfer != 0 {
		b.intake.spare = res.spare
	}
	b.tidied(res)
	switch {
	case res.founding != nil:
		b.foundingSaved(*res.founding, res.unsaved)
	case res.unsaved != nil:
		b.o.Log.Warn("cannot save what the members support", "error", res.unsaved)
	case res.compared != nil:
		b.machine.Comparer.Report(*res.compared, b.machine.Output())
	case res.repair != nil:
		b.integrity.repairer.Done(b.now(), res.repair)
	case res.move:
		now := b.now()
		b.pace.moved(now, res.moved, b.order.Rest(rank.Move, now.Sub(b.pace.began)))
	case res.rejected != nil:
		b.rejected(res.rejected)
		b.machine.RejectTransfer(b.now(), res.transfer)
	case res.frozen == nil:
	case res.install:
		return b.installed(res.frozen)
	default:
		b.machine.Checkpointed(res.frozen) // it is durable, so the acceptor may delete its votes (rule 7)
	}
	return nil
}

// rejected logs and counts a fetched checkpoint that cannot be used.
func (b *background) rejected(why error) {
	b.o.Log.Warn("a peer's checkpoint was not installed", "error", why)
	b.meter.Rejected++
}

func (b *background) installed(f *machine.Frozen) error {
	if err := b.machine.Installed(b.now(), f); err != nil {
		return err
	}
	b.meter.Installed++
	b.o.Log.Info("installed a peer's checkpoint", "instance", f.Checkpoint.Applied, "length", b.machine.List.Length())
	b.refeed()
	return nil
}
