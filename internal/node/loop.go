package node

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"paxos/client"
	"paxos/internal/node/inspectsocket"
	"paxos/internal/node/messages"
	"paxos/internal/node/submit"
	"paxos/internal/transport"
	"paxos/protocol"
)

// component is a part of a process that takes part in the turns of the loop. Its methods
// are listed in the order of their calls. Only the loop's goroutine calls them.
type component interface {
	// start is called once, before the first turn.
	start(now protocol.Time)
	// receive passes events other than datagrams to the machine.
	receive(now protocol.Time)
	// tick does what is due, after the machine has.
	tick(now protocol.Time) error
	// settled may take messages from the machine's output before they are sent.
	settled(now protocol.Time)
	// endTurn acts on the new state, after the output has gone to the network and the disk.
	endTurn(ctx context.Context, now protocol.Time) error
	// deadline returns when the component needs a turn even if nothing arrives, or 0.
	deadline() protocol.Time
	// stop is called once, after the last turn.
	stop()
}

// passive is embedded by components for the methods that they do not need.
type passive struct{}

func (passive) start(protocol.Time)                          {}
func (passive) receive(protocol.Time)                        {}
func (passive) tick(protocol.Time) error                     { return nil }
func (passive) settled(protocol.Time)                        {}
func (passive) endTurn(context.Context, protocol.Time) error { return nil }
func (passive) deadline() protocol.Time                      { return 0 }
func (passive) stop()                                        {}

// errFinished is returned by a component's endTurn to end the process cleanly.
var errFinished = errors.New("the process has done its work")

// loop is the event loop of a process of any role.
type loop struct {
	*core
	components []component
	recorder   *recorder
	audit      audit

	dueAt         protocol.Time // when the machine needs its next turn; MaxInt64: never
	goroutines    sync.WaitGroup
	inspectSocket *inspectsocket.Server // nil if there is none
}

// newLoop returns the loop for a core, its role, and the components that serve callers, which may be none.
func newLoop(c *core, role component, callers ...component) *loop {
	// The background may make the loop wait, so callers, callbacks and readers come before it.
	all := append(callers, &reporter{core: c})
	if c.feed != nil {
		all = append(all, feeding{core: c})
	}
	recorder := &recorder{core: c}
	all = append(all, c.integrity, recorder, c.background, c.spaceWatch, role)
	// These come last, because they end the process.
	if c.o.Once {
		all = append(all, &once{core: c, askAt: max(c.now(), 1)})
	}
	if c.o.Load != nil {
		sender := client.New(client.Config{Nonce: c.o.environment.nonce(), Seed: c.o.Load.Seed, SubmitBytes: c.sizes.Submit})
		all = append(all, load{Runner: submit.NewRunner(c.o.Load, sender, c.machine)})
	}
	return &loop{core: c, components: all, recorder: recorder}
}

// run runs turns until ctx is done, a component has finished, or an
// error occurs. All events other than datagrams wake the transport.
func (l *loop) run(ctx context.Context) error {
	defer context.AfterFunc(ctx, l.o.Transport.Wake)()
	for ctx.Err() == nil {
		if next, ok := l.deadline(); ok {
			l.o.Transport.WakeAt(l.o.environment.began.Add(time.Duration(next)))
		}
		if err := l.turn(ctx); errors.Is(err, errFinished) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return nil
}

// turn waits for events, passes all that are pending to the machine, and carries out its output.
func (l *loop) turn(ctx context.Context) error {
	envelopes, err := l.in.Receive()
	if err != nil {
		return err
	}
	l.o.Probe.BeginTurn()
	defer l.o.Probe.EndTurn()
	// This comes first, so that a process whose disk has failed handles no further message (rule 9).
	if err := l.background.collect(); err != nil {
		return err
	}
	l.receive(envelopes)
	now := l.now()
	// Once for all events of the turn, so that their commands share values, and their votes a sync.
	if err := l.settle(now); err != nil {
		return err
	}
	if err := l.flush(); err != nil {
		return err
	}
	for _, c := range l.components {
		if err := c.endTurn(ctx, now); err != nil {
			return err
		}
	}
	return nil
}

// resumedAfter is how late a turn must be for the process to count as suspended: two heartbeats.
const resumedAfter = 100 * time.Millisecond

// receive passes the pending events to the machine.
func (l *loop) receive(envelopes []messages.Envelope) {
	now := l.now()
	if late := now.Sub(l.dueAt); late > resumedAfter {
		// This process did not listen meanwhile, so the silence must not count against its peers.
		l.machine.Resumed(now, late)
	}
	for _, e := range envelopes {
		l.logRequest(now, e)
		l.machine.Receive(now, e.From, e.Msg, e.Bytes)
	}
	// After the messages, which the peer has sent before its connection ended.
	if t, ok := l.o.Transport.(transport.Connected); ok {
		for _, id := range t.Disconnected() {
			l.machine.Disconnected(now, id)
		}
	}
	for _, c := range l.components {
		c.receive(now)
	}
}

// settle runs the timers that are due, and lets the machine complete its output.
func (l *loop) settle(now protocol.Time) error {
	if at, ok := l.machine.Deadline(); ok && at <= now {
		l.machine.Tick(now)
	}
	for _, c := range l.components {
		if err := c.tick(now); err != nil {
			return err
		}
	}
	l.machine.Settle(now)
	settledAt := l.now()
	for _, c := range l.components {
		c.settled(settledAt)
	}
	l.dueAt = math.MaxInt64
	if at, ok := l.machine.Deadline(); ok {
		l.dueAt = max(at, now)
	}
	return nil
}

// flush carries out the machine's output, and returns its fatal error, if any.
func (l *loop) flush() error {
	out := l.machine.Output()
	// The Accept leaves before the leader's own vote is written, so all disks work at the same time.
	l.out.Send(out.Now)
	if queued := l.o.environment.watch.Queued; queued != nil && len(out.Records) > 0 {
		queued(out.Records)
	}
	// The disk keeps the held messages until their records are durable (rule 1). It
	// returns them at once only if there are no records, and no earlier ones are pending.
	l.out.Release(l.disk.Add(out.Records, out.TakeHeld()))
	fatal := out.Fatal
	l.machine.ResetOutput()
	return fatal
}

// deadline returns when the next turn is needed if no message arrives.
func (l *loop) deadline() (next protocol.Time, ok bool) {
	next, ok = l.machine.Alarm()
	for _, c := range l.components {
		if at := c.deadline(); at > 0 && (!ok || at < next) {
			next, ok = at, true
		}
	}
	return next, ok
}

// earliest returns the earliest of some deadlines, where 0 is none.
func earliest(deadlines ...protocol.Time) (next protocol.Time) {
	for _, at := range deadlines {
		if at > 0 && (next == 0 || at < next) {
			next = at
		}
	}
	return next
}

// load is the component for Options.Load.
type load struct {
	passive
	*submit.Runner
}

func (l load) settled(now protocol.Time) { l.Settled(now) }
func (l load) deadline() protocol.Time   { return l.Deadline() }

func (l load) tick(now protocol.Time) error {
	l.Step(now)
	return nil
}

func (l load) endTurn(context.Context, protocol.Time) error {
	if l.Finished() {
		return errFinished
	}
	return nil
}
