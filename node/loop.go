package node

import (
	"context"
	"math"
	"time"

	"paxos/node/internal/messages"
	"paxos/protocol"
	"paxos/transport"
)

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
		if r.once.done(r.machine, r.environment.now) && !r.awaitsRepair() || r.load.finished() {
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
	if leader, closed := r.leaderPort.Check(now); closed {
		r.machine.Disconnected(now, leader)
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
		r.machine.diskLow = r.space.low
		r.machine.Acceptor.SetLow(r.space.low)
		r.Log.Warn("free space on the disk", "dir", r.DataDir, "bytes", r.space.available, "reserve", r.space.reserved(), "appends_refused", r.space.low)
	}
	if r.space.low { // only commands would use them up, and these are refused
		if err := r.store.FreeSpares(); err != nil {
			r.failure.fail(err)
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
	r.leadership.check(now)
	if r.environment.inline {
		if err := r.upkeep.turn(now); err != nil {
			return err
		}
	}
	r.repairer.Turn(now)
	if m := r.machine; r.asksFeatures() && m.features.Due(now) {
		m.features.Ask(now, m.allMembers(), &m.out)
	}
	r.machine.Settle(now)
	r.load.settle(r.now())
	r.dueAt = math.MaxInt64
	if at, ok := r.machine.Deadline(); ok {
		r.dueAt = max(at, now)
	}
	out := r.machine.Output()
	r.out.Send(out.Now)
	if out.Fatal == nil {
		r.answerCalls() // before the loop may wait for the disk
	}
	if queued := r.environment.watch.Queued; queued != nil && len(out.Records) > 0 {
		queued(out.Records)
	}
	r.out.Release(r.disk.Add(out.Records, out.TakeHeld()))
	fatal := out.Fatal
	r.machine.ResetOutput()
	if fatal != nil {
		return fatal
	}
	r.notifyMembers()
	r.notifyLeader()
	r.notifyClients()
	r.notifyDifferences()
	r.background()
	if r.feed != nil {
		r.feed.flush(ctx.Done(), r.failure.Done())
	}
	if err := r.waitForCheckpoint(ctx); err != nil {
		return err
	}
	r.greeting.send(r.out, now)
	r.logTurn(now)
	if r.Probe.wanted() {
		r.Probe.report(r.figures(now))
	}
	if r.sleeper != nil {
		activity := r.machine.activity()
		if activity == transport.Settled && r.pace.backlog > 0 {
			activity = transport.Idle // only the leader can keep the group awake
		}
		if r.repairer.Busy() {
			activity = transport.Busy
		}
		r.sleeper.EndTurn(activity)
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
	for _, at := range []protocol.Time{r.logged.next, r.load.deadline(), r.once.deadline(), r.space.at, r.greeting.at, r.leaderPort.Deadline(), r.nextMove(),
		r.nextTidy(), r.repairer.Deadline(), r.upkeep.scrubAt, r.upkeep.syncAt} {
		if at > 0 && (!ok || at < next) {
			next, ok = at, true
		}
	}
	return next, ok
}
