package node

import (
	"context"
	"time"

	"paxos/client"
	"paxos/internal/base/stats"
	"paxos/internal/node/machine"
	"paxos/internal/node/messages"
	"paxos/protocol"
)

// loadEndTimeout limits the wait for a phase's last commands. They are
// never acknowledged if their session has expired or a majority is lost.
const loadEndTimeout = 10 * time.Second

// load runs a Load in the event loop.
type load struct {
	passive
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

func newLoad(l *Load, c *client.Client, m *machine.Machine) *load {
	return &load{Load: *l, client: c, machine: m, started: make([]protocol.Time, protocol.SessionWindow)}
}

func (l *load) tick(now protocol.Time) error {
	l.step(now)
	return nil
}

func (l *load) endTurn(context.Context, protocol.Time) error {
	if l.closed {
		return errFinished
	}
	return nil
}

// deadline returns when the client or the phase next needs a
// turn, or 0 if it first needs acknowledgements or a new phase.
func (l *load) deadline() protocol.Time {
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
func (l *load) partEnd() (end protocol.Time, timed bool) {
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
func (l *load) partOver(now protocol.Time) bool {
	end, timed := l.partEnd()
	switch {
	case timed && now >= end:
		return true
	case l.part == loadCounting && l.phase.Commands > 0:
		return l.report.Acked >= l.phase.Commands
	}
	return l.part == loadDraining && l.acked == l.offered
}

// step advances the phase: it offers commands and passes the client's messages to the machine.
func (l *load) step(now protocol.Time) {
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
func (l *load) next(now protocol.Time) {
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
func (l *load) take(now protocol.Time) bool {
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
func (l *load) offer(now protocol.Time) {
	if l.part == loadDraining {
		return
	}
	for int(l.offered-l.acked) < l.phase.InFlight && l.client.Offer(l.Payload(l.phase.PayloadBytes)) {
		l.offered++
		l.started[l.offered%protocol.SessionWindow] = now
	}
}

// pass passes the client's messages to the machine.
func (l *load) pass(now protocol.Time) {
	for _, s := range l.out.Now {
		l.machine.Step(now, l.machine.Self, messages.Detach(s.Msg))
	}
	l.out.Now = l.out.Now[:0]
}

// settled passes the machine's messages for clients to this client,
// and the commands that its window then allows to the machine.
func (l *load) settled(now protocol.Time) {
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
	l.step(now)
	l.machine.Settle(now)
}

// count records the latencies of newly acknowledged commands.
func (l *load) count(now protocol.Time) {
	for acked := l.client.Acked(); l.acked < acked; {
		l.acked++
		l.report.All++
		if l.part == loadCounting {
			l.report.Acked++
			l.report.Latency.Add(now.Sub(l.started[l.acked%protocol.SessionWindow]), 1)
		}
	}
}
