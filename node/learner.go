package node

import (
	"time"

	"paxos/node/internal/messages"
	"paxos/protocol"
	"paxos/transport"
)

// once implements Options.Once: the process stops when it
// has delivered everything that was decided at its start.
type once struct {
	on        bool
	timeoutAt protocol.Time
	known     bool              // a heartbeat was received
	through   protocol.Instance // what it reported as decided
}

// onceTimeout is how long a learner waits for a leader to
// report what is decided. After that, it stops with what it has.
const onceTimeout = 3 * time.Second

func (o *once) deadline() protocol.Time {
	if o.on && !o.known {
		return o.timeoutAt
	}
	return 0
}

func (o *once) done(m *Machine, now func() protocol.Time) bool {
	if !o.on {
		return false
	}
	if decided, heard := m.LeaderDecided(); heard && !o.known {
		o.known, o.through = true, decided
	}
	if !o.known {
		return now() >= o.timeoutAt
	}
	return m.List.Applied() >= o.through
}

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
