package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/protocol"
)

// Process is a process of any role, or a list server, without goroutines, a clock or
// randomness of its own: the caller decides what happens when. It is the same loop as
// behind Run and StartServer, with the same disk, worker and catch-up server, but the
// caller does the steps of their goroutines. Two processes that are driven in the same way
// therefore behave identically, bit for bit. A Process is not safe for concurrent use.
//
// The first error of any method ends the process (rule 9):
// all later calls return it, until Stop or Abandon.
type Process struct {
	engine
	begun protocol.Time // Env.Now at the start
	err   error         // why the process ended

	inSessions []sessionCall // not answered yet
	upkeep     upkeepTimers
	bounds     []Bound // reused by Sizes
}

// Env is the environment of a process.
type Env struct {
	// Now returns a monotonic time above 0. The clock may run fast or slow.
	Now    func() protocol.Time
	Random func() uint64
	Watch  Watch
}

// errAbandoned is returned by the methods of an abandoned process.
var errAbandoned = errors.New("the process was killed")

// OpenProcess restores a process from its store. The Receive method of Options.Transport
// must not block. Its Wake and WakeAt may do nothing, because Deadline returns when a
// turn is needed. Options.Entries is called by Turn. Once, Load and PortCheck have no effect.
func OpenProcess(o Options, env Env) (*Process, error) {
	p := &Process{begun: env.Now()}
	o.Once, o.Load, o.PortCheck = false, nil, false
	o.environment = p.environment(env)
	return p, p.open(o)
}

// OpenObserver is like OpenProcess, but for an observer; see StartObserver.
func OpenObserver(o Options, env Env) (*Process, error) {
	p := &Process{begun: env.Now()}
	o.environment = p.environment(env)
	return p, p.open(observing(o))
}

// environment converts env for the loop, whose clock starts at 0 after each restart.
func (p *Process) environment(env Env) environment {
	now := func() protocol.Time { return env.Now() - p.begun }
	date := func() time.Time { return time.Unix(0, int64(now())) }
	return environment{now: now, date: date, random: env.Random, scheduler: stepScheduler{}, watch: env.Watch}
}

func (p *Process) open(o Options) error {
	if o.Log == nil {
		o.Log = hclog.NewNullLogger()
	}
	if p.engine, p.err = open(o); p.err == nil {
		p.upkeep = newUpkeepTimers(p.loop.integrity.upkeep, p.loop.now())
		p.loop.announce()
	}
	return p.err
}

// Turn runs one turn of the event loop. It takes the received messages
// and the results of other steps, steps the machine, sends the messages
// that need not wait, and passes on records and background work.
func (p *Process) Turn() error { return p.do(p.turn) }

// turn runs a turn, and the activities that have no step of their own: the upkeep and the feed.
func (p *Process) turn() error {
	if err := p.upkeep.fire(p.loop.now()); err != nil {
		return err
	}
	defer p.checkAnswers() // also if the turn fails after its answers
	if err := p.loop.turn(context.Background()); err != nil {
		return err
	}
	p.upkeep.takeRequest(p.loop.now())
	if p.loop.feed != nil {
		p.loop.feed.deliverWaiting()
	}
	return nil
}

// ElectionAt returns when the election timeout of a process that follows a leader ends. Each message of the leader postpones it.
func (p *Process) ElectionAt() (at protocol.Time, follows bool) {
	proposer := p.loop.machine.Proposer
	if proposer == nil || p.Leads() || p.Leader() == 0 {
		return 0, false
	}
	at, follows = proposer.Deadline()
	return at + p.begun, follows
}

// Deadline returns when the next Turn is needed if no message
// arrives. That is now if events are pending inside the process.
func (p *Process) Deadline() (protocol.Time, bool) {
	if p.err != nil {
		return 0, false
	}
	b := p.loop.background
	if b.turnNow || len(b.worker.results) > 0 || p.calls != nil && !p.calls.mailbox.empty() || p.loop.failure.reason() != nil {
		return p.loop.now() + p.begun, true
	}
	at, ok := p.loop.deadline()
	if timer := earliest(p.upkeep.scrubAt, p.upkeep.flushAt); timer != 0 && (!ok || timer < at) {
		return timer + p.begun, true
	}
	return at + p.begun, ok
}

// Committing reports whether a group of records waits for the disk.
func (p *Process) Committing() bool { return p.err == nil && p.loop.disk.Waits() }

// BeginCommit starts the commit of that group: records gathered from now until
// Commit go into the next one. Without it, Commit takes everything that is gathered.
func (p *Process) BeginCommit() {
	if p.err == nil {
		p.loop.disk.Begin()
	}
}

// Commit makes one group of records durable, and then releases the messages that wait for it.
func (p *Process) Commit() error { return p.inside(p.loop.disk.CommitNext) }

// Working reports whether a checkpoint, a part of a peer's, or
// old values of the log wait to be written to the database.
func (p *Process) Working() bool { return p.err == nil && p.loop.background.worker.waits() }

// Work writes one of them. The next Turn handles the result.
func (p *Process) Work() error { return p.inside(p.loop.background.worker.workNext) }

// Serving reports whether peers wait for parts of checkpoints.
func (p *Process) Serving() bool { return p.err == nil && p.loop.background.peers.Stats().Waiting > 0 }

// Serve answers the first of them, and others together with it.
func (p *Process) Serve() error { return p.inside(p.loop.background.peers.ServeNext) }

// Fail ends the process for the given reason, as Server.Fail does.
func (p *Process) Fail(reason error) error { return p.do(func() error { return reason }) }

// inside does the work of one of the loop's goroutines, which report failures to the loop.
func (p *Process) inside(work func()) error {
	return p.do(func() error {
		work()
		return p.loop.failure.reason()
	})
}

func (p *Process) do(f func() error) error {
	if p.err == nil {
		p.err = f()
	}
	return p.err
}

// Stop shuts the process down cleanly: a leader hands over, gathered records
// are made durable, a last checkpoint is written, and transport and store
// are closed. After a failure, it closes the store as it is and returns the
// failure. If the process was never opened, there is nothing to close.
func (p *Process) Stop() error {
	if p.loop == nil || errors.Is(p.err, errAbandoned) || errors.Is(p.err, ErrStopped) {
		return p.err
	}
	err := p.loop.stop(p.err)
	p.err = ErrStopped
	if err != nil {
		p.err = fmt.Errorf("%w: %w", ErrStopped, err)
	}
	return err
}

// Abandon has the effect of kill -9: nothing of this process runs any
// more. Its files, database and transport are left to the caller.
func (p *Process) Abandon() { p.err = errAbandoned }

// Bound is the current size of a structure and the limit that it
// never exceeds (rule 8), in bytes unless Name has another unit.
type Bound struct {
	Name        string
	Size, Limit int
}
