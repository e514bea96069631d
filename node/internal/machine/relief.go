package machine

import (
	"cmp"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/node/internal/links"
	"paxos/protocol"
)

// The proposers of the multicast roles replace a limping leader by the rules of limping.go, but have no
// links to measure. So a leader reports while it is clearly slower than it was,
// and the others answer each report by pinging the acceptors. Earlier versions know neither
// message, so both proposers and a majority of the acceptors must run version 3.

const (
	// measuredLasts is how long a measurement counts. Some reports and pings may be lost.
	measuredLasts = 5 * links.Every
	// trialPings is the number of pings in a trial. Each follows a burst of padding.
	trialPings = int(trialSpan / links.Every)
	// maxBurst bounds such a burst, in bytes. A leader that needs a larger one, because
	// it sends more than about 1.7 MB/s, is busy, not limping.
	maxBurst = 1 << 20
)

// Relief is the part of a multicast proposer that replaces a limping leader.
type Relief struct {
	Token     uint64 // random; it identifies this part's pings
	BodyBytes int    // maximum size of a message's body
	Log       hclog.Logger

	limp     limp
	distance time.Duration     // the shortest round trip to a majority while this proposer led; 0: it has not led
	sentAt   protocol.Time     // the last report or ping
	slowerAt protocol.Time     // when the leader was last clearly slower
	quorum   time.Duration     // in its last report
	answered []protocol.NodeID // the acceptors that have answered the last ping
	offered  uint64            // bytes of values in all Accepts that have arrived

	burst  int // bytes of padding before each ping; 0: there is no trial
	passed int // pings of the trial that were answered in time
}

// endTurn reports a slow leadership, and ends what has expired.
func (r *Relief) endTurn(now protocol.Time, m *Machine) {
	p := &r.limp
	p.follow(now, m.Proposer.LeaderBallot())
	if p.askedAt != 0 {
		p.awaitAnnouncement(now, m)
	}
	if p.since == 0 || now.Sub(r.slowerAt) > measuredLasts {
		r.giveUp(now)
	}
	if !m.Leading() || now.Sub(r.sentAt) < links.Every {
		return
	}
	r.sentAt = now
	quorum := m.Proposer.Stats().RoundTrip
	r.distance = min(cmp.Or(r.distance, quorum), quorum)
	if clearlySlower(quorum, r.distance) {
		r.noteSlower(now) // so that it pauses like the others once it is replaced
		m.out.Send(protocol.GroupProposers, &protocol.LinkReport{Ballot: p.leader, Quorum: quorum, HandsOver: true})
	}
}

func (r *Relief) noteSlower(now protocol.Time) {
	r.slowerAt = now
	if p := &r.limp; p.since == 0 {
		p.begin(now, r.offered)
	}
}

// giveUp forgets that the leader was slower.
func (r *Relief) giveUp(now protocol.Time) {
	if p := &r.limp; r.burst > 0 && now >= p.pausedUntil {
		p.rest(now, firstLimpPause)
	}
	r.limp.since = 0
	r.burst = 0
	r.passed = 0
}

func (r *Relief) step(now protocol.Time, m *Machine, from protocol.Sender, msg protocol.Message) {
	switch msg := msg.(type) {
	case *protocol.Accept:
		r.offered += uint64(len(msg.Value))
	case *protocol.LinkReport:
		if msg.HandsOver && msg.Ballot == r.limp.leader && !m.Leading() && now >= r.limp.pausedUntil {
			r.quorum = msg.Quorum
			r.ping(now, m)
		}
	case *protocol.Ping:
		if !msg.Answer || msg.Token != r.Token || msg.At != r.sentAt || m.isMajority(r.answered) {
			return
		}
		if r.answered = append(r.answered, from.ID); m.isMajority(r.answered) {
			r.judge(now, m)
		}
	}
}

// ping begins a measurement.
func (r *Relief) ping(now protocol.Time, m *Machine) {
	if r.burst > 0 && !m.isMajority(r.answered) { // the last one was queued or dropped behind its padding
		r.giveUp(now)
		return
	}
	for padding := range links.Padding(r.burst, r.BodyBytes) {
		m.out.Send(protocol.GroupAcceptors, &protocol.LinkReport{Padding: padding}) // the way of an Accept, also without multicast
	}
	r.sentAt = now
	r.answered = r.answered[:0]
	for _, id := range m.voters.All().Members() {
		to := protocol.Peer{Role: protocol.RoleAcceptor, ID: id}
		m.out.SendTo(to, &protocol.Ping{Target: to, Token: r.Token, At: now})
	}
}

// judge ends a measurement, which a majority has answered.
func (r *Relief) judge(now protocol.Time, m *Machine) {
	p := &r.limp
	if now < p.pausedUntil || !clearlySlower(r.quorum, now.Sub(r.sentAt)) {
		r.giveUp(now)
		return
	}
	r.noteSlower(now)
	switch {
	case r.burst > 0:
		if r.passed++; r.passed == trialPings {
			p.ask(now, m, r.Log)
		}
	case now.Sub(p.since) >= limpsAfter && m.recentlyCaughtUp(now): // a falling round trip only shows a smaller window
		rate := float64(r.offered-p.received) / now.Sub(p.since).Seconds()
		if burst := trialSpeed * rate * links.Every.Seconds(); burst <= maxBurst {
			r.burst = max(int(burst), 1)
		}
	}
}
