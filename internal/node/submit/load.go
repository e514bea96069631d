package submit

import (
	"time"

	"paxos/client"
	"paxos/internal/base/stats"
	"paxos/internal/node/machine"
	"paxos/internal/node/messages"
	"paxos/protocol"
)

// Load is a closed loop of commands from a client inside the proposer's
// own process. It measures what a program that embeds the engine observes.
type Load struct {
	// Phases are run one after the other. The sender of a phase must then
	// wake the transport. Between two phases the client is idle. When the
	// channel is closed and all phases are over, the process ends.
	Phases <-chan Phase
	// Payload returns the next payload, of n bytes. It is copied immediately.
	Payload func(n int) []byte
	Seed    uint64
}

// Phase keeps InFlight commands of PayloadBytes unacknowledged.
// The measurement starts after Warmup. It lasts for Duration or,
// if Commands is not 0, until that many commands are acknowledged.
type Phase struct {
	InFlight     int // at most protocol.SessionWindow
	PayloadBytes int
	Warmup       time.Duration
	Duration     time.Duration
	Commands     uint64
	// Done is called by the event loop once all commands of the phase are
	// acknowledged, or loadEndTimeout after its end. It must not block.
	Done func(LoadReport)
}

// LoadReport is the result of a phase. Latency is measured from
// passing a command to the client until its acknowledgement.
type LoadReport struct {
	Acked   uint64 // during the measurement, as are Elapsed and Latency
	Elapsed time.Duration
	Latency *stats.Histogram
	All     uint64 // acknowledged in total, including before and after the measurement
}

// loadEndTimeout limits the wait for a phase's last commands. They are
// never acknowledged if their session has expired or a majority is lost.
const loadEndTimeout = 10 * time.Second

// Runner runs a Load in the event loop of a proposer.
type Runner struct {
	Load
	client  *client.Client
	machine *machine.Machine
	out     protocol.Output

	started []protocol.Time // when each command in flight was offered, by sequence number
	offered protocol.Seq
	acked   protocol.Seq
	part    loadPart
	since   protocol.Time // start of part
	phase   Phase
	report  LoadReport
	closed  bool
}

// loadPart is the current part of a phase.
type loadPart int

const (
	loadNone loadPart = iota // no phase is running
	loadWarming
	loadCounting
	loadDraining // waiting for the last acknowledgements
)

// NewRunner returns a Runner whose client submits to the machine.
func NewRunner(l *Load, c *client.Client, m *machine.Machine) *Runner {
	return &Runner{Load: *l, client: c, machine: m, started: make([]protocol.Time, protocol.SessionWindow)}
}

// Finished reports whether the last phase is over.
func (l *Runner) Finished() bool { return l.closed }

// Deadline returns when the client or the phase next needs a
// turn, or 0 if it first needs acknowledgements or a new phase.
func (l *Runner) Deadline() protocol.Time {
	if l.part == loadNone {
		return 0
	}
	at, _ := l.client.Deadline()
	if end, ok := l.partEnd(); ok && (at == 0 || end < at) {
		return end
	}
	return at
}

// partEnd returns when the current part ends, if that depends on the clock.
// The measurement never starts before the process's first acknowledgement.
func (l *Runner) partEnd() (end protocol.Time, timed bool) {
	switch l.part {
	case loadWarming:
		return l.since.Add(l.phase.Warmup), l.acked > 0
	case loadCounting:
		return l.since.Add(l.phase.Duration), l.phase.Commands == 0
	case loadDraining:
		return l.since.Add(loadEndTimeout), true
	}
	return 0, false
}

// partOver reports whether the current part has ended.
func (l *Runner) partOver(now protocol.Time) bool {
	end, timed := l.partEnd()
	switch {
	case timed && now >= end:
		return true
	case l.part == loadCounting && l.phase.Commands > 0:
		return l.report.Acked >= l.phase.Commands
	}
	return l.part == loadDraining && l.acked == l.offered
}

// Step advances the phase: it offers commands and passes the client's messages to the machine.
func (l *Runner) Step(now protocol.Time) {
	if l.closed {
		return
	}
	for (l.part != loadNone || l.take(now)) && l.partOver(now) {
		l.next(now)
	}
	if l.part == loadNone {
		return
	}
	if at, ok := l.client.Deadline(); ok && at <= now {
		l.client.Tick(now, &l.out)
	}
	l.offer(now)
	l.client.Flush(now, &l.out)
	l.pass(now)
}

// next starts the next part of the phase, or reports the result after the last part.
func (l *Runner) next(now protocol.Time) {
	switch l.part {
	case loadCounting:
		l.report.Elapsed = now.Sub(l.since)
	case loadDraining:
		l.part = loadNone
		l.phase.Done(l.report)
		return
	}
	l.part, l.since = l.part+1, now
}

// take starts the next phase, if there is one.
func (l *Runner) take(now protocol.Time) bool {
	select {
	case p, ok := <-l.Phases:
		if l.closed = !ok; ok {
			l.part, l.since, l.phase = loadWarming, now, p
			l.report = LoadReport{Latency: new(stats.Histogram)}
		}
		return ok
	default:
		return false
	}
}

// offer offers commands until InFlight are unacknowledged.
func (l *Runner) offer(now protocol.Time) {
	if l.part == loadDraining {
		return
	}
	for int(l.offered-l.acked) < l.phase.InFlight && l.client.Offer(l.Payload(l.phase.PayloadBytes)) {
		l.offered++
		l.started[l.offered%protocol.SessionWindow] = now
	}
}

// pass passes the client's messages to the machine.
func (l *Runner) pass(now protocol.Time) {
	for _, s := range l.out.Now {
		l.machine.Step(now, l.machine.Self, messages.Detach(s.Msg))
	}
	l.out.Now = l.out.Now[:0]
}

// Settled passes the machine's messages for clients to this client,
// and the commands that its window then allows to the machine.
func (l *Runner) Settled(now protocol.Time) {
	if l.closed {
		return
	}
	taken := l.machine.TakeSends(protocol.GroupClients)
	if len(taken) == 0 {
		return
	}
	for _, s := range taken {
		l.client.Step(now, l.machine.Self, s.Msg, &l.out)
	}
	l.count(now)
	l.Step(now)
	l.machine.Settle(now)
}

// count records the latencies of newly acknowledged commands.
func (l *Runner) count(now protocol.Time) {
	for acked := l.client.Acked(); l.acked < acked; {
		l.acked++
		l.report.All++
		if l.part == loadCounting {
			l.report.Acked++
			l.report.Latency.Add(now.Sub(l.started[l.acked%protocol.SessionWindow]), 1)
		}
	}
}
