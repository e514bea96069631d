package links

import (
	"cmp"
	"slices"
	"time"

	"paxos/internal/node/membership"
	"paxos/protocol"
)

// chooseRecipients keeps Accepts from the members that are far behind, or whose links cannot carry them, as
// long as the others are a majority. These members request the decided values at their own pace.
func (m *Monitor) chooseRecipients(now protocol.Time) {
	recipients := []protocol.NodeID{m.server.Self.ID}
	prompt := []protocol.NodeID{m.server.Self.ID}
	for _, l := range m.All() {
		switch {
		case l.Silent(now):
			recipients = append(recipients, l.ID)
		case !l.Last.FarBehind && !l.Slow(now):
			recipients = append(recipients, l.ID)
			prompt = append(prompt, l.ID)
		}
	}
	if len(recipients) > len(m.All()) || !m.IsMajority(prompt) {
		recipients = nil
	}
	m.server.Proposer.SetRecipients(recipients)
}

// IsMajority reports whether some servers can decide the next instances.
func (m *Monitor) IsMajority(ids []protocol.NodeID) bool {
	return membership.IsMajority(&m.server.Voters, ids, m.server.List.Applied())
}

// NearestVoters returns the links to the voters, the slowest one last.
func (m *Monitor) NearestVoters(now protocol.Time) []*Link {
	all := slices.DeleteFunc(slices.Clone(m.All()), func(l *Link) bool { return !m.server.Voters.All().Contains(l.ID) })
	slices.SortStableFunc(all, func(a, b *Link) int { return cmp.Compare(a.RoundTrip(now), b.RoundTrip(now)) })
	return all
}

// nearestMajority returns the links to the voters that form a majority with this server soonest, the slowest one last.
func (m *Monitor) nearestMajority(now protocol.Time) []*Link {
	all := m.NearestVoters(now)
	ids := []protocol.NodeID{m.server.Self.ID}
	for n, l := range all {
		if m.IsMajority(ids) {
			return all[:n]
		}
		ids = append(ids, l.ID)
	}
	return all
}

// quorumRoundTrip returns how long this server needs for the answers of a majority, without their disks; 0: unknown.
func (m *Monitor) quorumRoundTrip(now protocol.Time) time.Duration {
	nearest := m.nearestMajority(now)
	if len(nearest) == 0 {
		return 0
	}
	return nearest[len(nearest)-1].RoundTrip(now)
}
