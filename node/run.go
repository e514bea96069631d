package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"paxos/node/internal/catchup"
	"paxos/node/internal/groupcommit"
	"paxos/node/internal/inspectsocket"
	"paxos/node/internal/messages"
	"paxos/protocol"
	"paxos/storage"
	"paxos/transport"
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

// runner is the event loop with its goroutines.
type runner struct {
	Options
	store   *storage.Store
	machine *Machine
	sizes   Sizes

	in      *messages.Inbox
	out     *messages.Outbox
	disk    *groupcommit.Committer
	worker  *worker
	catchup *catchup.Server
	feed    *feed
	load    *load
	status  status
	meter   *meter
	sleeper transport.Sleeper // the Transport, if it is one

	mailbox        *mailbox // only in list servers and observers
	published      published
	space          space
	greeting       greeting
	notifiedEpoch  uint64      // of the members that were last logged
	notifiedLeader Leader      // last passed to OnLeader
	placed         []*Proposal // buffer for Options.Placed
	leadership     leadership

	dueAt         protocol.Time // when the machine needs its next turn; MaxInt64: never
	frozenAt      protocol.Time // when the last checkpoint began
	checkpointing bool
	turnNow       bool   // of a Process: another turn is due at once
	threshold     uint64 // bytes of values between two checkpoints
	once          once
	failure       *failure
	goroutines    sync.WaitGroup
	inspectSocket *inspectsocket.Server // nil if there is none
}

// now returns the machine's time: monotonic, in nanoseconds since the start.
func (r *runner) now() protocol.Time { return r.environment.now() }

// announceStart publishes and logs the restored state.
func (r *runner) announceStart() {
	if r.mailbox != nil {
		r.published.publish(r.machine)
		r.notifyMembers()
	}
	if r.feed != nil {
		r.feed.restored(r.machine.List)
	}
	r.status.started(r)
	if r.Probe != nil {
		r.Probe.attach(r.Transport.Wake, r.addLive, r.figures(r.now()))
	}
}

// start starts the other goroutines.
func (r *runner) start() {
	r.goroutines.Go(r.disk.Run)
	r.goroutines.Go(r.worker.run)
	r.goroutines.Go(r.catchup.Run)
	if r.FS == nil && r.OpenDB == nil && !r.NoInspect {
		r.inspectSocket = inspectsocket.Open(r.DataDir, r.store, r.Log)
	}
	if r.feed != nil {
		go r.feed.run() // feed.close waits for it, up to a limit
	}
}

// loop runs turns until ctx is done, the work is complete (Once or Load),
// or an error occurs. All events other than datagrams wake the transport.
func (r *runner) loop(ctx context.Context) error {
	defer context.AfterFunc(ctx, r.Transport.Wake)()
	for ctx.Err() == nil {
		r.setAlarm()
		envelopes, err := r.in.Receive()
		if err != nil {
			return err
		}
		if err := r.take(ctx, envelopes); err != nil {
			return err
		}
		if r.once.done(r) || r.load.finished() {
			return nil
		}
	}
	return nil
}

// take runs one turn of the loop for all pending events.
func (r *runner) take(ctx context.Context, envelopes []messages.Envelope) error {
	r.turnNow = false
	if err := r.results(); err != nil {
		return err
	}
	now := r.now()
	if late := now.Sub(r.dueAt); late > resumedAfter {
		r.machine.Resumed(now, late)
		r.leadership.disk.since, r.leadership.machine.since = now, now // neither could make progress
	}
	for _, l := range envelopes {
		r.machine.Step(now, l.From, l.Msg)
	}
	if c, ok := r.Transport.(transport.Connected); ok {
		for _, id := range c.Disconnected() {
			r.machine.Disconnected(now, id)
		}
	}
	r.takeMailbox(now)
	return r.turn(ctx)
}

// resumedAfter is how late a turn must be for the process to count as suspended: two heartbeats.
const resumedAfter = 100 * time.Millisecond

// takeMailbox handles what is in the mailbox, and checks the free space on a list server's disk.
func (r *runner) takeMailbox(now protocol.Time) {
	if r.mailbox == nil {
		return
	}
	envelopes, asks := r.mailbox.take()
	for _, l := range envelopes {
		r.machine.Step(now, l.From, l.Msg)
	}
	for _, a := range asks {
		if a.append != nil {
			r.machine.frontend.Append(a.append)
		} else {
			a.do(now)
		}
	}
	if r.space.check(now) {
		r.machine.Acceptor.SetLow(r.space.low)
		r.Log.Warn("free space on the disk", "dir", r.DataDir, "bytes", r.space.available, "reserve", r.space.reserved(), "appends_refused", r.space.low)
	}
	if r.space.low { // only commands would use them up, and these are refused
		if err := r.store.FreeSpares(); err != nil {
			r.failure.fail(err)
		}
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

// turn ends a batch of events and carries out the machine's output.
func (r *runner) turn(ctx context.Context) error {
	now := r.now()
	if at, ok := r.machine.Deadline(); ok && at <= now {
		r.machine.Tick(now)
	}
	r.load.step(now)
	r.checkLeadership(now)
	r.machine.Settle(now)
	r.load.settle(r.now())
	r.dueAt = math.MaxInt64
	if at, ok := r.machine.Deadline(); ok {
		r.dueAt = max(at, now)
	}
	out := r.machine.Output()
	r.out.Send(out.Now)
	if queued := r.environment.watch.Queued; queued != nil && len(out.Records) > 0 {
		queued(out.Records)
	}
	r.out.Release(r.disk.Add(out.Records, out.TakeHeld()))
	fatal := out.Fatal
	r.machine.ResetOutput()
	if fatal != nil {
		return fatal
	}
	r.answerCalls()
	r.notifyMembers()
	r.notifyLeader()
	r.notifyDifferences()
	r.background()
	if r.feed != nil {
		r.feed.flush(ctx.Done(), r.failure.Done())
	}
	if err := r.waitForCheckpoint(ctx); err != nil {
		return err
	}
	r.greeting.send(r, now)
	r.status.observe(r, now)
	if r.Probe.wanted() {
		r.Probe.report(r.figures(now))
	}
	if r.sleeper != nil {
		r.sleeper.EndTurn(r.machine.activity())
	}
	return nil
}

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
		return
	}
	if f := r.machine.TakeInstall(r.now(), r.store.Covered()); f != nil {
		r.write(job{transfer: r.machine.Transfer(), frozen: f, install: true})
	} else if r.checkpointDue() {
		now := r.now()
		j := job{alone: !r.machine.install.active, hurried: isHighRate(r.machine.Pending(), now.Sub(r.frozenAt))}
		j.frozen, r.frozenAt = r.machine.Freeze(r.store.Covered()), now
		r.write(j)
	}
}

// checkpointDue reports whether it is time for a checkpoint.
func (r *runner) checkpointDue() bool {
	m := r.machine
	due, wanted := m.Pending() >= r.threshold, m.wantsCheckpoint()
	if m.witness != nil {
		due, wanted = m.advanceWitness(r.now(), due, wanted || r.votesFull()), false
	}
	return due || wanted || m.Logged() >= logFactor*r.threshold
}

func (r *runner) write(j job) {
	r.checkpointing = true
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

// onWorkResult handles the result of a job.
func (r *runner) onWorkResult(res result) error {
	if res.frozen != nil {
		r.checkpointing = false
	}
	switch {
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

// setAlarm makes the transport wake the loop at the next deadline.
func (r *runner) setAlarm() {
	if next, ok := r.deadline(); ok {
		r.Transport.WakeAt(r.environment.began.Add(time.Duration(next)))
	}
}

// deadline returns when the next turn is needed if no message arrives.
func (r *runner) deadline() (next protocol.Time, ok bool) {
	next, ok = r.machine.Deadline()
	for _, at := range []protocol.Time{r.status.deadline(), r.load.deadline(), r.once.deadline(), r.space.at, r.greeting.at} {
		if at > 0 && (!ok || at < next) {
			next, ok = at, true
		}
	}
	return next, ok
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
	r.disk.Close()
	close(r.worker.jobs)
	r.catchup.Close()
	if r.feed != nil {
		err = errors.Join(err, r.feed.close())
	}
	r.goroutines.Wait()
	r.inspectSocket.Close()
	err = errors.Join(err, r.Transport.Close())
	if e := r.closeStore(err); e != nil && err == nil {
		err = fmt.Errorf("close the store in %s: %w", r.DataDir, e)
	}
	r.status.stopped(r)
	return err
}

// closeStore closes the store with a last checkpoint, or as it is after a failure.
func (r *runner) closeStore(cause error) error {
	if cause != nil {
		return r.store.Close(nil)
	}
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
