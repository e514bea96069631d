package machine

import (
	"cmp"
	"time"

	"paxos/internal/core/health"
	"paxos/internal/node/links"
	"paxos/internal/node/membership"
	"paxos/protocol"
)

const (
	// measuredLasts is how long a measurement counts. Some reports and pings may be lost.
	measuredLasts = 5 * links.Every
	// trialPings is the number of pings in a trial. Each follows a burst of padding.
	trialPings = int(health.TrialSpan / links.Every)
	// maxBurst bounds such a burst, in bytes. A leader that needs a larger one, because
	// it sends more than about 1.7 MB/s, is busy, not limping.
	maxBurst = 1 << 20
)

// PingGauge is the gauge of a multicast proposer, which has no links to measure. A leader reports while it is clearly
// slower than it was, and the others answer each report by pinging the acceptors.
type PingGauge struct {
	Token     uint64 // random; it identifies this gauge's pings
	BodyBytes int    // maximum size of a message's body

	distance time.Duration     // the shortest round trip to a majority while this proposer led; 0: it has not led
	sentAt   protocol.Time     // the last report or ping
	quorum   time.Duration     // in the leader's last report
	answered []protocol.NodeID // the acceptors that have answered the last ping
	offered  uint64            // bytes of values in all Accepts that have arrived

	measured   health.Pace
	measuredAt protocol.Time

	burst  int // bytes of padding before each ping of a trial; 0: the trial has failed
	rounds int // pings of the trial that were answered
}

// pace returns the last measurement of the leader, and sends a leader's report.
func (g *PingGauge) pace(m *Machine, now protocol.Time) health.Pace {
	leader := m.policy.lastLeader
	if leader != g.measured.Ballot || now.Sub(g.measuredAt) > measuredLasts {
		g.measured = health.Pace{Ballot: leader}
	}
	if m.Leading() && now.Sub(g.sentAt) >= links.Every {
		g.sentAt = now
		g.quorum = m.Proposer.Stats().RoundTrip
		g.distance = min(cmp.Or(g.distance, g.quorum), g.quorum)
		if health.ClearlySlower(g.quorum, g.distance) {
			g.record(m, now, g.distance)
			m.out.Send(protocol.GroupProposers, &protocol.LinkReport{Ballot: leader, Quorum: g.quorum, HandsOver: true})
		}
	}
	pace := g.measured
	g.measured.Ready = false // a trial begins only between two pings
	return pace
}

// record ends a measurement. Pace.Queued stays false: a falling round trip only shows a smaller window.
func (g *PingGauge) record(m *Machine, now protocol.Time, own time.Duration) {
	g.measuredAt = now
	g.measured.Leader = g.quorum
	g.measured.Own = own
	g.measured.Sent = g.offered
	g.measured.Ready = !m.Leading() && m.caughtUp(now)
}

func (g *PingGauge) step(m *Machine, now protocol.Time, from protocol.Sender, msg protocol.Message) {
	switch msg := msg.(type) {
	case *protocol.Accept:
		g.offered += uint64(len(msg.Value))
	case *protocol.LinkReport:
		if msg.HandsOver && msg.Ballot == g.measured.Ballot && !m.Leading() && !m.policy.member.Paused(now) {
			g.quorum = msg.Quorum
			g.ping(m, now)
		}
	case *protocol.Ping:
		if !msg.Answer || msg.Token != g.Token || msg.At != g.sentAt || g.majorityAnswered(m) {
			return
		}
		if g.answered = append(g.answered, from.ID); g.majorityAnswered(m) {
			g.record(m, now, now.Sub(g.sentAt))
			g.rounds++
		}
	}
}

func (g *PingGauge) majorityAnswered(m *Machine) bool {
	return membership.IsMajority(&m.Voters, g.answered, m.List.Applied())
}

// ping begins a measurement.
func (g *PingGauge) ping(m *Machine, now protocol.Time) {
	if m.policy.member.OnTrial() {
		if !g.majorityAnswered(m) { // the last one was queued or dropped behind its padding
			g.burst = 0
			return
		}
		for padding := range links.Padding(g.burst, g.BodyBytes) {
			m.out.Send(protocol.GroupAcceptors, &protocol.LinkReport{Padding: padding}) // the way of an Accept, also without multicast
		}
	}
	g.sentAt = now
	g.answered = g.answered[:0]
	for _, id := range m.Voters.All().Members() {
		to := protocol.Peer{Role: protocol.RoleAcceptor, ID: id}
		m.out.SendTo(to, &protocol.Ping{Target: to, Token: g.Token, At: now})
	}
}

// Begin implements health.Trial.
func (g *PingGauge) Begin(_ protocol.Time, rate float64) bool {
	burst := health.TrialSpeed * rate * links.Every.Seconds()
	if burst > maxBurst {
		return false
	}
	g.burst = max(int(burst), 1)
	g.rounds = 0
	return true
}

// Result implements health.Trial. Each ping must be clearly faster than the leader, despite its padding.
func (g *PingGauge) Result(protocol.Time) (ended, passed bool) {
	if g.burst == 0 || !health.ClearlySlower(g.measured.Leader, g.measured.Own) {
		return true, false
	}
	passed = g.rounds >= trialPings
	return passed, passed
}
