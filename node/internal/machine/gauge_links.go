package machine

import (
	"time"

	"paxos/internal/core/health"
	"paxos/node/internal/links"
	"paxos/protocol"
)

const (
	// From about 35 MB/s on, a trial of maxTrialBytes would take less than shortestTrial. Such a leader counts as busy, and stays.
	maxTrialBytes = 4 << 20
	shortestTrial = 40 * time.Millisecond
	// slowStart is the number of round trips that an idle connection needs to reach its speed.
	slowStart = 4
)

// linkGauge is the gauge of a list server, which reads the link reports.
type linkGauge struct {
	m       *Machine
	awaited map[*links.Link]uint64 // what each peer must have received by the end of the trial
	end     protocol.Time
}

func (g *linkGauge) pace(now protocol.Time, leader protocol.Ballot) health.Pace {
	m, member := g.m, &g.m.Policy.member
	pace := health.Pace{Ballot: leader, Queued: true}
	if leader.Proposer == m.self.ID {
		pace.Leader = m.quorumRoundTrip(now)
	}
	link := m.Links.To(leader.Proposer)
	if link == nil {
		return pace
	}
	if r := &link.Last; r.Ballot == leader && r.HandsOver && r.Priority <= member.Priority && len(m.nearestMajority(now)) > 0 {
		pace.Leader = r.Quorum
	}
	pace.Own = m.quorumRoundTrip(now)
	pace.Sent = link.Received()
	pace.Ready = member.Eager(now) && !link.Silent(now)
	return pace
}

// Begin implements health.Trial. It loads the links to the nearest majority.
func (g *linkGauge) Begin(now protocol.Time, rate float64) bool {
	m := g.m
	rate *= float64(len(m.Links.All())) // the leader sends as much to each peer
	bytes := min(rate*health.TrialSpan.Seconds(), maxTrialBytes)
	allowed := time.Duration(bytes / (health.TrialSpeed * rate) * float64(time.Second))
	if allowed < shortestTrial {
		g.end = 0 // the trial fails
		return true
	}
	nearest := m.nearestMajority(now)
	g.awaited = map[*links.Link]uint64{}
	g.end = now.Add(allowed + min(slowStart*m.quorumRoundTrip(now), allowed))
	for _, link := range nearest {
		share := int(bytes) / len(nearest)
		g.awaited[link] = m.Links.Sent(link.ID) - link.Last.Missing + uint64(share)
		m.Links.Pad(now, link, share, &m.out)
	}
	return true
}

// Result implements health.Trial. All bytes must arrive in time.
func (g *linkGauge) Result(now protocol.Time) (ended, passed bool) {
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
