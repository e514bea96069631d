package node

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"paxos/internal/node/messages"
	"paxos/internal/transport"
	"paxos/proposer"
	"paxos/protocol"
)

// datagramRole is what only an acceptor, proposer or learner does. Without connections, it must
// make itself known to the others, and find out in other ways that the leader has ended.
type datagramRole struct {
	passive
	*core
	greeting   greeting
	leaderPort *transport.PortChecker // nil without Options.PortCheck
	announced  protocol.Ballot        // last sent to the clients
	periodic   periodic
	contact    contact
}

// openDatagramRole restores an acceptor, proposer or learner, or starts an observer.
func openDatagramRole(o *Options) (engine, error) {
	w := wiring{takesCalls: o.observes}
	var leaderPort *transport.PortChecker
	if o.PortCheck && o.Self.Role != protocol.RoleLearner {
		leaderPort = transport.NewPortChecker(cmp.Or(o.Timing.Heartbeat, proposer.DefaultHeartbeat), o.Transport.Wake, o.Log)
		w.onHeartbeat = func(leader protocol.Ballot, from netip.AddrPort) { leaderPort.Heard(o.environment.now(), leader, from) }
	}
	c, err := openCore(o, w)
	if err != nil {
		leaderPort.Close()
		return engine{}, err
	}
	role := &datagramRole{core: c, greeting: newGreeting(o.Transport), leaderPort: leaderPort, contact: contact{log: o.Log}}
	if !o.observes {
		return engine{loop: newLoop(c, role)}, nil
	}
	calls := newCalls(c, &mailbox{wake: o.Transport.Wake})
	return engine{loop: newLoop(c, role, calls), calls: calls}, nil
}

func (d *datagramRole) start(now protocol.Time) { d.periodic.restart(now) }

func (d *datagramRole) receive(now protocol.Time) {
	if leader, closed := d.leaderPort.Check(now); closed {
		d.machine.Disconnected(now, leader)
	}
}

func (d *datagramRole) endTurn(_ context.Context, now protocol.Time) error {
	m := d.machine
	if m.Frontend != nil && !d.o.observes {
		m.Frontend.TakeFinished() // the read of a recovery, for which no caller waits
	}
	// One Heartbeat makes the clients retransmit to a new leader without their back-off.
	if m.Leading() && m.Ballot() != d.announced {
		d.announced = m.Ballot()
		d.out.Send([]protocol.Send{{To: protocol.GroupClients, Msg: &protocol.Heartbeat{Ballot: d.announced}}})
	}
	d.greeting.send(d.out, now)
	if d.o.proposes() && m.Leader() == d.o.Self.ID {
		d.contact.led(now)
	} else if at := m.Gate.HeardAt(); at > d.contact.ledAt {
		d.contact.led(at)
	}
	if !d.periodic.due(now) {
		return nil
	}
	if d.o.proposes() && m.Leader() == 0 {
		d.in.DiagnoseQuorum(d.o.Log, d.o.Quorum.Majority())
	}
	d.contact.check(now, d.in)
	return nil
}

func (d *datagramRole) deadline() protocol.Time {
	return earliest(d.greeting.at, d.leaderPort.Deadline(), d.periodic.next)
}

func (d *datagramRole) stop() { d.leaderPort.Close() }

// greeting makes the other processes learn the address of this one, if it is not configured
// (transport.Unicast): a learner sends nothing as long as it misses nothing.
type greeting struct {
	at protocol.Time // when to send the next one; 0: never
}

// greetEvery is the interval between two greetings, a small part of the time for which the others
// remember the address, because greetings can be lost.
const greetEvery = time.Second

func newGreeting(t transport.Transport) greeting {
	if u := transport.AsUnicast(t); u != nil && !u.Listed() {
		return greeting{at: 1} // at once
	}
	return greeting{}
}

// send sends a greeting if it is time for one: an empty Acks, which only clients use.
func (g *greeting) send(out *messages.Outbox, now protocol.Time) {
	if g.at == 0 || now < g.at {
		return
	}
	g.at = now.Add(greetEvery)
	out.Send([]protocol.Send{{To: protocol.GroupAcceptors, Msg: &protocol.Acks{}}})
}
