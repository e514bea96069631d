package links

import (
	"slices"

	"paxos/internal/core/fetch"
	"paxos/internal/node/cores"
	"paxos/internal/node/frontend"
	"paxos/proposer"
	"paxos/protocol"
)

// Server has the parts of a list server that a Monitor reads and directs.
type Server struct {
	*cores.Set
	Frontend *frontend.Frontend
	Fetchers []*fetch.Fetcher
}

// Monitor acts on what the Table of a list server measures.
type Monitor struct {
	*Table
	server    Server
	refusals  refusals
	backlog   backlog
	freshness freshness
}

// refusals counts the requests that the cores have dropped, as far as their senders were informed.
type refusals struct {
	accepts, submits uint64
	whileFull        uint64 // Submits, because a disk was nearly full
	own              bool   // this server's own requests may be among them, and were not sent again yet
}

// NewMonitor returns the Monitor of a list server.
func NewMonitor(t *Table, s Server) *Monitor { return &Monitor{Table: t, server: s} }

// Configure links this server to all members and seeds. It must be called when these, or the voters, have changed.
func (m *Monitor) Configure(now protocol.Time) {
	ids := append(protocol.IDs(m.server.AllMembers()), m.server.Seeds...)
	m.setPeers(now, slices.DeleteFunc(ids, func(id protocol.NodeID) bool { return id == m.server.Self.ID }))
	m.chooseRecipients(now)
}

// Disconnected reports that the connection from a peer has ended.
func (m *Monitor) Disconnected(now protocol.Time, id protocol.NodeID) {
	m.disconnected(id)
	m.chooseRecipients(now)
}

// HearReport handles a peer's report. leader is the ballot that this server follows.
func (m *Monitor) HearReport(now protocol.Time, from protocol.Sender, r *protocol.LinkReport, leader protocol.Ballot, out *protocol.Output) {
	loss, answered := m.step(now, from.ID, *r)
	m.chooseRecipients(now)
	m.resend(now, from.ID, loss, out)
	if answered {
		m.server.Learner.Step(now, from, r, out)
	}
	fromLeader := !r.Ballot.IsZero() && r.Ballot == leader
	onOwnClock := r.EchoLife == m.Life // each start of this process has a clock of its own
	if fromLeader && onOwnClock {
		m.freshness.add(r.Applied, min(r.Fresh, now))
		m.freshness.quorum = r.Quorum
	}
}

// resend makes all parts send their unanswered requests to a server again.
func (m *Monitor) resend(now protocol.Time, to protocol.NodeID, loss Loss, out *protocol.Output) {
	if loss >= Refused {
		m.server.Proposer.Resend(to, out)
		m.server.Frontend.Resend(to)
	}
	if loss >= Lost {
		m.server.Learner.Resend(now, to)
		for _, f := range m.server.Fetchers {
			f.Resend(now, to, out)
		}
	}
}

// Tick repeats the requests that this server has refused itself, because no report will show that.
func (m *Monitor) Tick(now protocol.Time, out *protocol.Output) {
	if now < m.Deadline() {
		return
	}
	m.chooseRecipients(now)
	if m.refusals.own {
		m.refusals.own = false
		m.resend(now, m.server.Self.ID, Refused, out)
	}
}

// SendReports sends the reports that are due. describeHealth completes each of them.
func (m *Monitor) SendReports(now protocol.Time, describeHealth func(protocol.Time, *protocol.LinkReport), out *protocol.Output) {
	m.noteRefusals()
	m.report(now, func(r *protocol.LinkReport) {
		r.Applied = m.server.List.Applied()
		r.FarBehind = m.backlog.farBehind(m.server.Learner)
		if _, confirmed := m.server.Proposer.Confirmed(); confirmed {
			r.Ballot = m.server.Ballot()
			r.Quorum = m.quorumRoundTrip(now)
		}
		describeHealth(now, r)
	}, out)
}

// Submit passes a request to the proposer, and informs its sender if commands are dropped.
func (m *Monitor) Submit(now protocol.Time, from protocol.Sender, msg protocol.Message, out *protocol.Output) {
	p := m.server.Proposer
	before := droppedRuns(p.Stats())
	p.Step(now, from, msg, out)
	if dropped := droppedRuns(p.Stats()) - before; dropped > 0 {
		m.refusals.submits += dropped
		m.refuse(from.ID)
	}
}

func droppedRuns(s proposer.Stats) uint64 { return s.Dropped + s.Unordered }

// noteRefusals informs the servers whose requests the cores may have dropped otherwise in this turn.
func (m *Monitor) noteRefusals() {
	r := &m.refusals
	a := m.server.Acceptor.Stats()
	if accepts := a.Beyond + a.Full + a.Unvouched; accepts != r.accepts {
		r.accepts = accepts
		m.refuse(m.server.Leader())
	}
	p := m.server.Proposer.Stats()
	hasRoomAgain := p.Refused != r.whileFull && !p.Full // until then, a copy would be refused too
	if droppedRuns(p) != r.submits || hasRoomAgain {
		r.submits = droppedRuns(p)
		r.whileFull = p.Refused
		// The senders are not recorded, so all servers are informed.
		m.refuse(m.server.Self.ID)
		for _, l := range m.All() {
			l.Refuse()
		}
	}
}

func (m *Monitor) refuse(id protocol.NodeID) {
	if l := m.To(id); l != nil {
		l.Refuse()
	}
	m.refusals.own = m.refusals.own || id == m.server.Self.ID
}
