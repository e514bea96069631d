package links

import (
	"time"

	"paxos/internal/core/health"
	"paxos/protocol"
)

const (
	// From about 35 MB/s on, a trial of maxTrialBytes would take less than shortestTrial. Such a leader counts as busy, and stays.
	maxTrialBytes = 4 << 20
	shortestTrial = 40 * time.Millisecond
	// slowStart is the number of round trips that an idle connection needs to reach its speed.
	slowStart = 4
)

// Gauge measures, from the link reports, whether the leader of a list server limps.
type Gauge struct {
	monitor *Monitor
	member  *health.Member
	out     *protocol.Output // takes the padding of a trial

	awaited map[*Link]uint64 // what each peer must have received by the end of the trial
	end     protocol.Time
}

// NewGauge returns the Gauge of a list server.
func NewGauge(m *Monitor, member *health.Member, out *protocol.Output) *Gauge {
	return &Gauge{monitor: m, member: member, out: out}
}

// Pace compares a leader's round trip to a majority with this server's.
func (g *Gauge) Pace(now protocol.Time, leader protocol.Ballot) health.Pace {
	m := g.monitor
	pace := health.Pace{Ballot: leader, Queued: true}
	if leader.Proposer == m.server.Self.ID {
		pace.Leader = m.quorumRoundTrip(now)
	}
	link := m.To(leader.Proposer)
	if link == nil {
		return pace
	}
	r := &link.Last
	wouldYield := r.Ballot == leader && r.HandsOver && r.Priority <= g.member.Priority
	if wouldYield && len(m.nearestMajority(now)) > 0 {
		pace.Leader = r.Quorum
	}
	pace.Own = m.quorumRoundTrip(now)
	pace.Sent = link.Received()
	pace.Ready = g.member.Eager(now) && !link.Silent(now)
	return pace
}

// Begin implements health.Trial. It loads the links to the nearest majority.
func (g *Gauge) Begin(now protocol.Time, rate float64) bool {
	m := g.monitor
	rate *= float64(len(m.All())) // the leader sends as much to each peer
	bytes := min(rate*health.TrialSpan.Seconds(), maxTrialBytes)
	allowed := time.Duration(bytes / (health.TrialSpeed * rate) * float64(time.Second))
	if allowed < shortestTrial {
		g.end = 0 // the trial fails
		return true
	}
	nearest := m.nearestMajority(now)
	g.awaited = map[*Link]uint64{}
	g.end = now.Add(allowed + min(slowStart*m.quorumRoundTrip(now), allowed))
	for _, link := range nearest {
		share := int(bytes) / len(nearest)
		g.awaited[link] = m.Sent(link.ID) - link.Last.Missing + uint64(share)
		m.Pad(now, link, share, g.out)
	}
	return true
}

// Result implements health.Trial. All bytes must arrive in time.
func (g *Gauge) Result(now protocol.Time) (ended, passed bool) {
	if now > g.end {
		return true, false
	}
	for link, bytes := range g.awaited {
		if link.Last.Received < bytes {
			return false, false
		}
	}
	return true, true
}
