package node

import (
	"context"
	"fmt"

	"paxos/internal/node/compare"
	"paxos/internal/transport"
	"paxos/protocol"
)

// serverRole is what only a list server does. It reports replicas that differ, and sleeps with an idle cluster.
type serverRole struct {
	passive
	*core
	sleeper transport.Sleeper // the Transport, if it is one
	host    host              // the same; otherwise one that knows nothing

	periodic periodic
	onlyCopy bool // as last logged
	excluded bool // as last logged
}

// host is implemented by a transport.Sleeper that watches the other members for a sleeping server.
type host interface {
	Asleep() bool
	// Absent reports whether a member is unreachable, and its return will wake the server.
	Absent(protocol.NodeID) bool
}

// noHost is the host of other transports.
type noHost struct{}

func (noHost) Asleep() bool                { return false }
func (noHost) Absent(protocol.NodeID) bool { return false }

// openServer restores a list server.
func openServer(o *Options) (engine, error) {
	box := &mailbox{wake: o.Transport.Wake}
	// The transport does not return a server's own messages, so the durable ones come through the mailbox.
	c, err := openCore(o, wiring{takesCalls: true, own: box.put})
	if err != nil {
		return engine{}, err
	}
	sleeper, _ := o.Transport.(transport.Sleeper)
	host, ok := o.Transport.(host)
	if !ok {
		host = noHost{}
	}
	role := &serverRole{
		host:    host,
		core:    c,
		sleeper: sleeper,
	}
	calls := newCalls(c, box)
	return engine{loop: newLoop(c, role, calls), calls: calls, server: role}, nil
}

func (s *serverRole) start(now protocol.Time) { s.periodic.restart(now) }

func (s *serverRole) endTurn(_ context.Context, now protocol.Time) error {
	if s.periodic.due(now) {
		only := s.machine.OnlyCopy(now)
		if only && !s.onlyCopy {
			s.o.Log.Warn("this disk may have the only copy of older data", "remedy", "keep it, and start or replace the other full server")
		}
		s.onlyCopy = only
		s.reportExclusion()
	}
	for _, d := range s.machine.Comparer.TakeDifferences() {
		subject, unit := compare.Describe(d.Own.Point)
		s.o.Log.Error("replicas differ", "members", fmt.Sprint(d.New), "in", subject, unit, d.Own.Point.At)
	}
	if s.sleeper != nil {
		s.sleeper.EndTurn(s.activity())
	}
	if s.host.Asleep() { // no turn may follow, so pending work must be timed from this one
		s.machine.WatchHealth(now)
	}
	if s.host.Asleep() && s.machine.Rest() {
		s.background.turnNow = true
		s.o.Transport.Wake() // for the checkpoint: a sleeping server has no deadlines
	}
	return nil
}

// activity returns whether the machine or the work in the background must stay awake.
func (s *serverRole) activity() transport.Activity {
	activity := s.machine.Activity(s.host.Absent)
	unfinished := s.machine.RecordDeadline() != 0 || s.background.untidy() // their deadlines would never come during a sleep
	switch {
	case s.integrity.repairer.Busy(), s.machine.HandOverWaits(s.now()), unfinished && !s.machine.Leading():
		return transport.Busy
	case activity == transport.Settled && (unfinished || s.background.pace.backlog > 0):
		return transport.Idle // only the leader can keep the group awake; a busy follower would time out
	}
	return activity
}

func (s *serverRole) deadline() protocol.Time { return s.periodic.next }

// status returns the Status of the server.
func (s *serverRole) status(now protocol.Time) Status {
	st := s.core.status(now)
	st.Store = s.store.Stats()
	st.FreeBytes = s.spaceWatch.free
	return st
}
