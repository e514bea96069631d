package machine

import (
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/base/rtt"
	"paxos/node/internal/links"
	"paxos/protocol"
)

// A leader limps if a majority answers it much later than it answers another server. That server asks
// for the leadership, but first shows that its links can carry more than the leader's: where all members
// are overloaded, only the leader's links have queues, and these would move with the leadership.

const (
	// A round trip is clearly slower than another one if it exceeds limpFactor times that one by limpMargin.
	limpFactor = 4
	limpMargin = 40 * time.Millisecond
	// farthest is the longest round trip that counts as distance.
	farthest = time.Second
	// limpsAfter is how long a leader must be clearly slower.
	limpsAfter = 2500 * time.Millisecond

	// recoversWithin is the same for a leader that is getting faster, as it does while it works off a backlog.
	recoversWithin = 7 * time.Second
	// announcedWithin is how long the successor waits for the leader to announce the hand-over.
	announcedWithin = 250 * time.Millisecond

	// A trial sends as many bytes as the leader does in trialSpan, up to maxTrialBytes, at trialSpeed times its rate.
	// From about 35 MB/s on, it would take less than limpMargin. Such a leader counts as busy, and stays.
	trialSpan     = 600 * time.Millisecond
	trialSpeed    = 3
	maxTrialBytes = 4 << 20

	// The pause after an attempt doubles, so that a slowness that follows the leadership rarely moves it.
	firstLimpPause   = 15 * time.Second
	longestLimpPause = 16 * time.Minute
)

func clearlySlower(a, b time.Duration) bool { return a > limpFactor*b+limpMargin }

// office is what a leader reports to the servers that might replace it.
type office struct {
	priority uint32
	handOver bool

	named    protocol.Ballot // the leadership was transferred to this server by name, in this ballot
	distance time.Duration   // its shortest round trip to a majority since then
}

// noteTransfer is called after a TransferLeadership, with the proposer's ballot from before. Only the target takes a new one.
func (m *Machine) noteTransfer(before protocol.Ballot) {
	if b := m.Ballot(); b != before {
		m.office.named = b
		m.office.distance = farthest
	}
}

// handsOver reports whether a faster server may take over. A leader that
// an operator has chosen may be far away, and stays unless it becomes slower.
func (o *office) handsOver(b protocol.Ballot, quorum time.Duration) bool {
	o.distance = min(o.distance, quorum)
	return o.handOver && (b != o.named || clearlySlower(quorum, o.distance))
}

// limp is the state of a server or proposer that watches the speed of its leader.
type limp struct {
	leader   protocol.Ballot
	since    protocol.Time // the leader has been clearly slower since then; 0: it is not
	received uint64        // bytes from the leader at that time
	worst    time.Duration // its longest round trip to a majority since then

	trial    map[*links.Link]uint64 // what each peer must have received; nil: there is no trial
	trialEnd protocol.Time
	askedAt  protocol.Time // when this server asked for the leadership; 0: no request is open

	attempts    int
	pausedUntil protocol.Time
}

// follow records who leads. Zero is ignored, because a narrow link may delay the heartbeats for longer than an election timeout.
func (p *limp) follow(now protocol.Time, leader protocol.Ballot) {
	if leader.IsZero() || leader == p.leader {
		return
	}
	if p.since != 0 && now.Sub(p.since) >= limpsAfter/2 { // another process was quicker
		p.pause(now)
	}
	p.leader = leader
	p.since = 0
	p.askedAt = 0
}

// begin records that the leader, from which that many bytes have arrived, has become clearly slower.
func (p *limp) begin(now protocol.Time, received uint64) {
	p.since = now
	p.worst = 0
	p.received = received
}

// pause ends an attempt of any server to take over.
func (p *limp) pause(now protocol.Time) {
	if now.Sub(p.pausedUntil) > longestLimpPause {
		p.attempts = 0
	}
	p.rest(now, rtt.BackOff(firstLimpPause, longestLimpPause, p.attempts))
	p.attempts++
}

// rest ignores the leader's speed for a while.
func (p *limp) rest(now protocol.Time, d time.Duration) {
	p.pausedUntil = now.Add(d)
	p.since = 0
	p.trial = nil
}

// lasts records the round trip of a leader that is clearly slower, and reports whether it has had enough time to recover.
func (p *limp) lasts(now protocol.Time, quorum time.Duration) bool {
	p.worst = max(p.worst, quorum)
	if quorum < p.worst*7/8 {
		return now.Sub(p.since) >= recoversWithin
	}
	return now.Sub(p.since) >= limpsAfter
}

// relieve asks a limping leader to hand over to this server, if that is ready to lead.
func (l *Leadership) relieve(now protocol.Time, leader protocol.Ballot, ready bool) {
	m, p := l.m, &l.limp
	p.follow(now, leader)
	link := m.Links.To(p.leader.Proposer)
	switch {
	case p.askedAt != 0:
		p.awaitAnnouncement(now, m)
	case p.trial != nil:
		l.judgeTrial(now)
	case now < p.pausedUntil || !l.limps(now, link):
		p.since = 0
	case p.since == 0 && link == nil:
		p.begin(now, 0)
	case p.since == 0:
		p.begin(now, link.Received())
	case link != nil && p.lasts(now, link.Last.Quorum) && ready && !link.Silent(now):
		l.beginTrial(now, link.Received()-p.received)
	}
}

// limps reports whether this server should replace the leader behind a link. The leader itself has no such
// link. It only notes that it is slow, so that it pauses like the others once it is replaced.
func (l *Leadership) limps(now protocol.Time, link *links.Link) bool {
	if link == nil {
		return l.limp.leader.Proposer == l.m.self.ID && clearlySlower(l.m.quorumRoundTrip(now), 0)
	}
	r := &link.Last
	yields := r.Ballot == l.limp.leader && r.HandsOver && r.Priority <= l.Priority
	return yields && clearlySlower(r.Quorum, l.m.quorumRoundTrip(now)) && len(l.m.nearestMajority(now)) > 0
}

// beginTrial loads the links to the nearest majority. The leader has delivered that many bytes here while it limped.
func (l *Leadership) beginTrial(now protocol.Time, delivered uint64) {
	m, p := l.m, &l.limp
	rate := float64(max(delivered, 1)) * float64(len(m.Links.All())) / now.Sub(p.since).Seconds()
	bytes := min(rate*trialSpan.Seconds(), maxTrialBytes)
	allowed := time.Duration(bytes / (trialSpeed * rate) * float64(time.Second))
	if allowed < limpMargin { // a leader that sends so much is busy, not limping
		p.rest(now, firstLimpPause)
		return
	}
	nearest := m.nearestMajority(now)
	p.trial = map[*links.Link]uint64{}
	p.trialEnd = now.Add(allowed + min(limpFactor*m.quorumRoundTrip(now), allowed)) // an idle connection starts slowly
	for _, link := range nearest {
		share := int(bytes) / len(nearest)
		p.trial[link] = m.Links.Sent(link.ID) - link.Last.Missing + uint64(share)
		m.Links.Pad(now, link, share, &m.out)
	}
}

// judgeTrial asks for the leadership if all bytes of the trial have arrived in time.
func (l *Leadership) judgeTrial(now protocol.Time) {
	p := &l.limp
	if now > p.trialEnd {
		p.rest(now, firstLimpPause)
		return
	}
	for link, bytes := range p.trial {
		if link.Last.Received < bytes {
			return
		}
	}
	p.ask(now, l.m, l.Log)
}

// ask asks the leader to hand over.
func (p *limp) ask(now protocol.Time, m *Machine, log hclog.Logger) {
	p.pause(now)
	p.askedAt = now
	log.Warn("asking for the leadership because the leader is slow", "leader", p.leader.Proposer)
	to := protocol.Peer{Role: m.self.Role, ID: p.leader.Proposer}
	m.out.SendTo(to, &protocol.TransferLeadership{Ballot: p.leader, Target: m.self.ID})
}

// awaitAnnouncement acts on the leader's announcement before it has arrived, because it may wait in
// a queue for seconds. The leader has consented in its reports, and a new ballot is always safe (rule 3).
func (p *limp) awaitAnnouncement(now protocol.Time, m *Machine) {
	if now.Sub(p.askedAt) < announcedWithin {
		return
	}
	p.askedAt = 0
	from := protocol.Sender{Peer: protocol.Peer{Role: m.self.Role, ID: p.leader.Proposer}}
	// The proposer ignores it if it has heard of another successor.
	m.Proposer.Step(now, from, &protocol.TransferLeadership{Ballot: p.leader, Target: m.self.ID}, &m.out)
}
