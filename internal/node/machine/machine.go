package machine

import (
	"slices"
	"time"

	"paxos/internal/base/rtt"
	"paxos/internal/core/fetch"
	"paxos/internal/node/catchup"
	"paxos/internal/node/compare"
	"paxos/internal/node/founding"
	"paxos/internal/node/gate"
	"paxos/internal/node/links"
	"paxos/internal/node/witness"
	"paxos/internal/transport"
	"paxos/protocol"
)

// New returns a machine that consists of the given parts, as they were restored from a checkpoint.
func New(p Parts) *Machine {
	m := &Machine{Parts: p}
	m.Checkpoints.Durable(p.List.Applied())
	if p.WitnessHead != nil {
		m.Witness = witness.New(witness.Head{Applied: p.List.Applied(), Bytes: p.WitnessHead})
	}
	if p.LinkTable != nil {
		m.Links = links.NewMonitor(p.LinkTable, links.Server{Set: &m.Set, Frontend: p.Frontend, Fetchers: []*fetch.Fetcher{p.Fetcher, p.RepairFetcher}}) // configure needs it
	}

	// This drops the bindings of removed members, so it precedes the two steps that read the bindings.
	m.configure(0)
	m.unlogged = !m.Promised().IsZero() || m.BindsOthers(m.Self.ID)
	m.Founding = founding.New(&m.Set, p.RestoredFounding)
	m.Gate = gate.New(gate.Config{Cores: &m.Set, Founding: m.Founding, Sightings: p.Sightings, Progress: p.Progress})
	m.Comparer = compare.NewComparer(p.Self.Peer, p.List, p.Chunks)
	m.policy.member.Config = p.PolicyConfig.Config
	if m.Links != nil && p.PolicyConfig.HandOver {
		m.policy.gauge = links.NewGauge(m.Links, &m.policy.member, &m.out)
	}

	m.Learner.Applied(p.List.Applied())
	if p.Acceptor != nil {
		m.replayVotes()
	}
	return m
}

// replayVotes passes the Accepts that the acceptor voted for before a restart
// to the learner. They decide nothing by themselves, but a CommitMark in their ballot
// will, and after a crash of all acceptors no other process may have them.
func (m *Machine) replayVotes() {
	for _, v := range m.Acceptor.VotesAbove(m.List.Applied()) {
		m.Learner.Step(0, m.Self, &protocol.Accept{Ballot: v.Ballot, Instance: v.Instance, Value: v.Value}, &m.out)
	}
}

// LeaderDecided returns the highest instance that a leader has
// reported as decided, and whether any heartbeat was received.
func (m *Machine) LeaderDecided() (decided protocol.Instance, heard bool) {
	return m.leaderDecided, m.leaderHeard
}

// LastRead returns a leader's last answer to a Read of this process. Its ID is 0 if there is none.
func (m *Machine) LastRead() protocol.ReadAt { return m.lastRead }

// Tick handles everything that is due at now.
func (m *Machine) Tick(now protocol.Time) {
	if m.Proposer != nil {
		m.Proposer.Tick(now, &m.out)
	}
	if m.Links != nil {
		m.Links.Tick(now, &m.out)
	}
	m.Learner.Tick(now, &m.out)
	m.Fetcher.Tick(now, &m.out)
	if m.Frontend != nil {
		m.Frontend.Tick(now)
	}
}

// Deadline returns when Tick is next needed, if ever.
func (m *Machine) Deadline() (protocol.Time, bool) { return m.deadline(0) }

// Alarm is Deadline for a process that has no other reason to wake up. It lets the link reports be a little late.
// On an idle cluster they therefore drift until they share the turn and the packet of every fourth heartbeat.
func (m *Machine) Alarm() (protocol.Time, bool) { return m.deadline(links.Every / 20) }

func (m *Machine) deadline(reportDelay time.Duration) (protocol.Time, bool) {
	next, any := m.Learner.Deadline()
	earlier := func(t protocol.Time, ok bool) {
		if ok && (!any || t < next) {
			next, any = t, true
		}
	}
	earlier(m.Fetcher.Deadline())
	_, needsCheckpoint := m.donor()
	earlier(m.CatchUp.retryAt, needsCheckpoint)
	if m.Links != nil {
		earlier(m.Links.Deadline().Add(reportDelay), true)
	}
	if m.Proposer != nil {
		earlier(m.Proposer.Deadline())
	}
	if m.Frontend != nil {
		earlier(m.Frontend.Deadline())
	}
	return next, any
}

// Settle ends a batch of events: it applies what was decided, lets the proposer
// pack the admitted commands, and repeats this until nothing new results.
func (m *Machine) Settle(now protocol.Time) {
	m.checkLeadership(now)
	m.Comparer.Ask(now, m.caughtUp(now), &m.out)
	// Applying comes first, because it makes room in the windows of the proposer and the front end.
	m.applyAll(now)
	m.takeGap()
	if !m.Space.Stranded() {
		m.beginRecoveryRead()
	}
	m.forwardRequests(now)
	if m.Proposer != nil {
		m.tickAge(now)
		m.Proposer.Flush(now, &m.out)
		m.applyAll(now) // a quorum may have lacked only the Accept
		// That may have released further requests, which need not wait for another turn.
		if m.forwardRequests(now) {
			m.Proposer.Flush(now, &m.out)
			m.applyAll(now)
		}
	}
	m.settleSideProtocols(now)
	m.logRestored() // last, because all of the above may hold a message
}

// forwardRequests passes the front end's requests to the leader: to this process's
// proposer if it leads, otherwise over the network, and the small ones to all proposers while
// no leader is known. It reports whether this process's proposer received any.
func (m *Machine) forwardRequests(now protocol.Time) (toOwnProposer bool) {
	if m.Frontend == nil {
		return false
	}
	var ballot protocol.Ballot
	if m.Leader() != 0 {
		ballot = m.Proposer.LeaderBallot()
	}
	// A follower under load often lags a little, so it counts as behind only if its list is also old.
	lags := m.List.Applied() < m.leaderDecided
	stale := m.FreshAt() == 0 || now.Sub(m.FreshAt()) > rtt.LastResort/2
	m.Frontend.SetBehind(lags && stale)
	m.Frontend.Flush(now, ballot)

	leader := ballot.Proposer
	follows := leader != 0 && leader != m.Self.ID
	mayReachOtherCluster := m.Gate.HearsOtherCluster() || m.Founding.Excluded()
	toOwnProposer = m.Leading() && len(m.Frontend.Out.Now) > 0
	for _, s := range m.Frontend.Out.Now {
		switch {
		case s.Only != protocol.Peer{}: // a request to a voter, not to the leader
			m.out.Now = append(m.out.Now, s)
		case toOwnProposer:
			m.Links.Submit(now, m.Self, s.Msg, &m.out) // only a list server has both a front end and a proposer
		case mayReachOtherCluster:
			// The request is dropped: that cluster would take the sessions of this one for its own.
		case follows:
			m.out.Now = append(m.out.Now, protocol.Send{To: s.To, Only: protocol.Peer{Role: protocol.RoleServer, ID: leader}, Msg: s.Msg})
		case s.Msg.Type() == protocol.TypeSubmit: // copies for all would delay the election, whose winner gets it anyway
			if last := m.Frontend.Leader(); last != 0 {
				m.out.SendTo(protocol.Peer{Role: protocol.RoleServer, ID: last}, s.Msg)
			}
		default:
			m.out.Send(s.To, s.Msg)
		}
	}
	m.Frontend.Out.Now = m.Frontend.Out.Now[:0]
	return toOwnProposer
}

// Output returns the output since the last ResetOutput.
func (m *Machine) Output() *protocol.Output { return &m.out }

// TakeSends removes and returns the messages to one group that
// need not wait for the disk. It must be called after Settle.
func (m *Machine) TakeSends(to protocol.Group) []protocol.Send {
	var taken []protocol.Send
	m.out.Now = slices.DeleteFunc(m.out.Now, func(s protocol.Send) bool {
		if s.To == to {
			taken = append(taken, s)
		}
		return s.To == to
	})
	m.stepped = len(m.out.Now)
	return taken
}

// ResetOutput starts a new turn. The caller must have taken the messages that wait for the disk.
func (m *Machine) ResetOutput() {
	if held := m.out.TakeHeld(); !held.Empty() {
		panic("rule 1: messages that wait for the disk were left behind")
	}
	m.Checkpoints.CountRecords(m.out.Records)
	clear(m.out.Now) // do not keep the values alive
	clear(m.out.Records)
	m.out.Now = m.out.Now[:0]
	m.out.Records = m.out.Records[:0]
	m.stepped = 0
}

// TakeRequests removes and returns the requests from peers that are answered from the store.
func (m *Machine) TakeRequests() []catchup.Request {
	requests := m.requests
	m.requests = nil
	return requests
}

// Activity returns whether a list server has anything to do. It does not wait for absent members.
//
// A learner that does not want a vote may stay one for ever, so the cluster sleeps with it. But it must
// answer first: only heartbeats show a learner that was away what it has missed.
func (m *Machine) Activity(absent func(protocol.NodeID) bool) transport.Activity {
	members := m.List.Members()
	if members.Witness() != 0 { // the leader must stay awake to report that it has the only copy
		absent = func(protocol.NodeID) bool { return false }
	}
	wantsVote := func(x protocol.Member) bool { return x.Kind != protocol.KindLearner }
	_, repairs := m.Learner.Deadline()
	if !m.Combined() || m.Frontend == nil || !m.Frontend.Idle() || repairs || m.CatchUp.Active() || m.Recovering() ||
		members.Changing() || slices.ContainsFunc(members.Learners, wantsVote) {
		return transport.Busy
	}
	switch idle, settled := m.Proposer.IdleWithout(absent); {
	case settled && m.learnersAnswered(members.Learners, absent):
		return transport.Settled
	case idle:
		return transport.Idle
	}
	return transport.Busy
}

// learnersAnswered reports whether all learners have applied everything, and answered the last heartbeat.
func (m *Machine) learnersAnswered(learners []protocol.Member, absent func(protocol.NodeID) bool) bool {
	return !slices.ContainsFunc(learners, func(x protocol.Member) bool { return !absent(x.ID) && !m.Proposer.Answered(m.learnerAcks[x.ID]) })
}
