package machine

import (
	"cmp"
	"math/bits"
	"slices"
	"time"

	"paxos/node/internal/links"
	"paxos/proposer"
	"paxos/protocol"
)

// refusals counts the requests that the cores have dropped, as far as their senders were informed.
type refusals struct {
	accepts, submits uint64
	whileFull        uint64 // Submits, because a disk was nearly full
	own              bool   // this server's own requests may be among them, and were not sent again yet

	// For peers that report none:
	applied protocol.Instance // at the last tick
	stalled uint              // ticks in a row with pending work and no progress
}

// Receive is Step for a message that came over the network in a datagram of the given size.
func (m *Machine) Receive(now protocol.Time, from protocol.Sender, msg protocol.Message, bytes int) {
	m.Step(now, from, msg)
	if m.Links != nil {
		m.resend(now, from.ID, m.Links.Count(now, from.ID, bytes))
		m.Policy.completeOffer(now, from.ID)
	}
}

// linkPeers passes the members and seeds to the table of links.
func (m *Machine) linkPeers(now protocol.Time) {
	if m.Links != nil {
		ids := append(protocol.IDs(m.AllMembers()), m.Seeds...)
		m.Links.SetPeers(now, slices.DeleteFunc(ids, func(id protocol.NodeID) bool { return id == m.self.ID }))
		m.chooseRecipients(now)
	}
}

func (m *Machine) stepLink(now protocol.Time, from protocol.Sender, r *protocol.LinkReport) {
	if m.Links == nil {
		return
	}
	loss, answered := m.Links.Step(now, from.ID, *r)
	m.chooseRecipients(now)
	m.resend(now, from.ID, loss)
	if answered {
		m.Learner.Step(now, from, r, &m.out)
	}
	if r.EchoLife == m.Links.Life && !r.Ballot.IsZero() && r.Ballot == m.Gate.Leader() {
		m.freshness.add(r.Applied, min(r.Fresh, now))
		m.freshness.quorum = r.Quorum
	}
}

// resend makes all parts send their unanswered requests to a server again.
func (m *Machine) resend(now protocol.Time, to protocol.NodeID, loss links.Loss) {
	if loss >= links.Refused {
		m.Proposer.Resend(to, &m.out)
		m.Frontend.Resend(to)
	}
	if loss >= links.Lost {
		m.Learner.Resend(now, to)
		m.Fetcher.Resend(now, to, &m.out)
		m.RepairFetcher.Resend(now, to, &m.out)
	}
}

// tickLinks repeats the requests whose refusal no report will show: those to this server itself, and to earlier versions.
// Versions 1 and 2 get copies when they reconnect, and at doubling intervals from 0.4 s on while nothing is decided.
func (m *Machine) tickLinks(now protocol.Time) {
	if m.Links == nil || now < m.Links.Deadline() {
		return
	}
	m.chooseRecipients(now)
	r := &m.refusals
	if r.own {
		r.own = false
		m.resend(now, m.self.ID, links.Refused)
	}
	pending := !m.Frontend.Idle() || m.Proposer.Stats().InFlight > 0
	var due bool
	if pending && r.applied == m.List.Applied() {
		r.stalled++
		due = r.stalled > 1 && bits.OnesCount(r.stalled) == 1 // at doubling intervals
	} else {
		due = r.stalled > 1 // a leader of such a version drops Submits until it has caught up
		r.stalled = 0
	}
	r.applied = m.List.Applied()
	for _, l := range m.Links.All() {
		if due && !m.Links.Measures(l) {
			m.resend(now, l.ID, links.Refused)
		}
	}
}

// reportLinks sends the reports that are due. They follow all other messages of the turn.
func (m *Machine) reportLinks(now protocol.Time) {
	if m.Links == nil {
		return
	}
	m.noteRefusals()
	m.Links.Report(now, func(r *protocol.LinkReport) {
		r.Applied = m.List.Applied()
		r.FarBehind = m.farBehind() || m.space.abstains()
		r.Fit = m.Policy.member.Fit(now)
		if _, confirmed := m.Proposer.Confirmed(); confirmed {
			r.Ballot = m.Proposer.Ballot()
			r.Quorum = m.quorumRoundTrip(now)
			r.HandsOver = m.Policy.member.Yields(r.Ballot, r.Quorum)
			r.Priority = m.Policy.member.Priority
		}
	}, &m.out)
}

// stepSubmit passes commands to a list server's proposer, and informs their sender if they are dropped.
func (m *Machine) stepSubmit(now protocol.Time, from protocol.Sender, msg protocol.Message) {
	before := droppedRuns(m.Proposer.Stats())
	m.Proposer.Step(now, from, msg, &m.out)
	if dropped := droppedRuns(m.Proposer.Stats()) - before; dropped > 0 {
		m.refusals.submits += dropped
		m.refuse(from.ID)
	}
}

func droppedRuns(s proposer.Stats) uint64 { return s.Dropped + s.Unordered }

// noteRefusals informs the servers whose requests the cores may have dropped otherwise in this turn.
func (m *Machine) noteRefusals() {
	r, a, p := &m.refusals, m.Acceptor.Stats(), m.Proposer.Stats()
	if accepts := a.Beyond + a.Full + a.Unvouched; accepts != r.accepts {
		r.accepts = accepts
		m.refuse(m.Leader())
	}
	if droppedRuns(p) != r.submits || p.Refused != r.whileFull && !p.Full { // their senders are not recorded
		r.submits = droppedRuns(p)
		r.whileFull = p.Refused
		m.refuse(m.self.ID)
		for _, l := range m.Links.All() {
			l.Refuse()
		}
	}
}

func (m *Machine) refuse(id protocol.NodeID) {
	if l := m.Links.To(id); l != nil {
		l.Refuse()
	}
	m.refusals.own = m.refusals.own || id == m.self.ID
}

// farBehind reports whether the values in new Accepts would have to be sent again later,
// because the learner has no space to keep them until it is their turn.
func (m *Machine) farBehind() bool {
	if dropped := m.Learner.Stats().Dropped; dropped != m.overflow.dropped {
		m.overflow.dropped = dropped
		m.overflow.until = m.Learner.Watermark()
	}
	return m.List.Applied() < m.overflow.until
}

// overflow describes the last time that the learner was seen to drop a value.
type overflow struct {
	dropped uint64            // its count
	until   protocol.Instance // its watermark
}

// chooseRecipients keeps Accepts from the members that are far behind, or whose links cannot carry them, as
// long as the others are a majority. These members request the decided values at their own pace.
func (m *Machine) chooseRecipients(now protocol.Time) {
	recipients := []protocol.NodeID{m.self.ID}
	prompt := []protocol.NodeID{m.self.ID}
	for _, l := range m.Links.All() {
		switch {
		case l.Silent(now):
			recipients = append(recipients, l.ID)
		case !l.Last.FarBehind && !l.Slow(now) || !m.Links.Measures(l):
			recipients = append(recipients, l.ID)
			prompt = append(prompt, l.ID)
		}
	}
	if len(recipients) > len(m.Links.All()) || !m.isMajority(prompt) {
		recipients = nil
	}
	m.Proposer.SetRecipients(recipients)
}

// isMajority reports whether some servers can decide the next instances.
func (m *Machine) isMajority(ids []protocol.NodeID) bool {
	var tally protocol.Tally
	for _, id := range ids {
		if m.voters.All().Contains(id) {
			tally = m.voters.Add(tally, id)
		}
	}
	return m.voters.Covers(tally, m.List.Applied())
}

// nearestVoters returns the links to the voters, the slowest one last.
func (m *Machine) nearestVoters(now protocol.Time) []*links.Link {
	all := slices.DeleteFunc(slices.Clone(m.Links.All()), func(l *links.Link) bool { return !m.voters.All().Contains(l.ID) })
	slices.SortStableFunc(all, func(a, b *links.Link) int { return cmp.Compare(a.RoundTrip(now), b.RoundTrip(now)) })
	return all
}

// nearestMajority returns the links to the voters that form a majority with this server soonest, the
// slowest one last. It returns none if that takes a voter whose version sends no reports.
func (m *Machine) nearestMajority(now protocol.Time) []*links.Link {
	all := m.nearestVoters(now)
	ids := []protocol.NodeID{m.self.ID}
	for n, l := range all {
		if m.isMajority(ids) {
			return all[:n]
		}
		if !m.Links.Measures(l) {
			return nil
		}
		ids = append(ids, l.ID)
	}
	return all
}

// quorumRoundTrip returns how long this server needs for the answers of a majority, without their disks; 0: unknown.
func (m *Machine) quorumRoundTrip(now protocol.Time) time.Duration {
	nearest := m.nearestMajority(now)
	if len(nearest) == 0 {
		return 0
	}
	return nearest[len(nearest)-1].RoundTrip(now)
}
