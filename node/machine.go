package node

import (
	"slices"
	"time"

	"paxos/acceptor"
	"paxos/internal/fetch"
	"paxos/learner"
	"paxos/list"
	"paxos/node/internal/catchup"
	"paxos/node/internal/compare"
	"paxos/node/internal/frontend"
	"paxos/proposer"
	"paxos/protocol"
)

// Parts are the components of a machine. Learner, Fetcher and List are always set. An acceptor
// process also has an Acceptor, a proposer process a Proposer, and a list server both.
type Parts struct {
	Acceptor *acceptor.Acceptor
	Proposer *proposer.Proposer
	Learner  *learner.Learner
	Fetcher  *fetch.Fetcher
	List     *list.State

	SessionsOnly bool               // the list keeps no entries
	Images       bool               // see Options.Images
	Seeds        []protocol.NodeID  // see Options.Seeds
	frontend     *frontend.Frontend // only in list servers and observers
	chunks       *compare.Chunks    // see Options.Compare; nil: nothing is compared
	replicas     *compare.Replicas
	witness      *witness        // nil: this process is not a witness
	ownDigests   func() ownImage // nil: images are fetched whole
	watch        Watch
	meter        *meter

	Round uint64                  // restored from the store
	Pins  *protocol.StoreBindings // shared by all cores
}

// Machine is the deterministic half of a node: the same events produce
// the same output, bit for bit. It is not safe for concurrent use.
type Machine struct {
	Parts
	self    protocol.Sender
	out     protocol.Output
	stepped int // number of messages in out.Now that stepOwnMessages has handled
	effects protocol.Effects

	leaderDecided protocol.Instance
	leaderHeard   bool
	caughtUpAt    protocol.Time // when this process last had applied what a leader reported; 0: never
	newMembers    bool          // the members have changed since TakeMembers
	dismissed     bool          // see Server.Dismiss
	promoteAt     protocol.Time // when to request a vote again
	full          bool          // the leader reports that a disk is nearly full

	requests []FetchRequest      // from peers, to be answered from the store
	decided  []protocol.Decision // applied since the last freeze, if there is an acceptor
	install  installation
	rejected error  // see TakeRejected
	applied  uint64 // bytes of values applied since the last freeze
	logged   uint64 // bytes of records since the last freeze

	checkpoint  protocol.Instance    // the instance of the last durable one
	differences []compare.Difference // found since notifyDifferences
	witnessTrim protocol.Instance    // the last instance whose vote the witness has deleted; 0: there is no witness
	copiedAt    protocol.Time        // when another voter was last known to have the whole list; see onlyCopy

	learnerAcks map[protocol.NodeID]protocol.HeartbeatAck // the last one of each learner; see activity
}

// FetchRequest is a request from a peer that is answered from the store, outside the event loop.
type FetchRequest = catchup.Request

// NewMachine returns a machine that consists of the given parts.
func NewMachine(self protocol.Sender, p Parts) *Machine {
	m := &Machine{Parts: p, self: self}
	m.configure(0)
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
		m.Learner.Step(0, m.self, &protocol.Accept{Ballot: v.Ballot, Instance: v.Instance, Value: v.Value}, &m.out)
	}
}

// Step passes a message to every part that it concerns.
func (m *Machine) Step(now protocol.Time, from protocol.Sender, msg protocol.Message) {
	switch msg := msg.(type) {
	case *protocol.Heartbeat:
		m.hearLeader(now, msg)
	case *protocol.ReadAt:
		if m.frontend != nil && msg.Target == m.self.Peer {
			m.frontend.Answer(now, msg)
		}
		return
	case *protocol.HeartbeatAck:
		m.onTrimReport(now, from.ID, msg.Trim)
		m.noteLearner(from.ID, msg)
	case *protocol.Fetch:
		if msg.Target == m.self.Peer && m.witness == nil {
			m.requests = append(m.requests, FetchRequest{From: from, Fetch: msg})
		}
		return
	case *protocol.Piece:
		m.Fetcher.Step(now, from, msg, &m.out)
		return
	case *protocol.Checksum:
		m.compareWith(from, msg)
		return
	case *protocol.Ask:
		// Only acceptors have values in their logs.
		if forgot := m.Learner.Forgot(msg); forgot != nil && m.Acceptor != nil {
			m.requests = append(m.requests, FetchRequest{From: from, Span: msg.Span, Forgot: forgot})
			return
		}
	}
	if m.Acceptor != nil {
		m.Acceptor.Step(now, from, msg, &m.out)
	}
	if m.Proposer != nil {
		m.Proposer.Step(now, from, msg, &m.out)
	}
	m.Learner.Step(now, from, msg, &m.out)
}

// Disconnected reports that the connection from a peer has ended. The peer may have crashed.
func (m *Machine) Disconnected(now protocol.Time, id protocol.NodeID) {
	if m.Acceptor != nil {
		m.Acceptor.Disconnected(id)
	}
	if m.Proposer != nil {
		m.Proposer.Disconnected(now, id)
	}
}

// Resumed reports that this process was suspended for d until now.
func (m *Machine) Resumed(now protocol.Time, d time.Duration) {
	if m.Proposer != nil {
		m.Proposer.Resumed(now, d)
	}
}

// hearLeader records what a leader reports as decided, and whether a disk is nearly full.
func (m *Machine) hearLeader(now protocol.Time, h *protocol.Heartbeat) {
	m.leaderDecided, m.leaderHeard = max(m.leaderDecided, h.Decided), true
	m.meter.onHeartbeat(now, h.Ballot)
	if h.Ballot.Proposer != m.self.ID {
		m.copiedAt = now
	}
	m.full = h.Full
	if m.List.Applied() >= h.Decided {
		m.caughtUpAt = max(now, 1)
	}
}

// LeaderDecided returns the highest instance that a leader has
// reported as decided, and whether any heartbeat was received.
func (m *Machine) LeaderDecided() (decided protocol.Instance, heard bool) {
	return m.leaderDecided, m.leaderHeard
}

// Tick handles everything that is due at now.
func (m *Machine) Tick(now protocol.Time) {
	if m.Proposer != nil {
		m.Proposer.Tick(now, &m.out)
	}
	m.Learner.Tick(now, &m.out)
	m.Fetcher.Tick(now, &m.out)
	if m.frontend != nil {
		m.frontend.Tick(now)
	}
}

// Deadline returns when Tick is next needed, if ever.
func (m *Machine) Deadline() (protocol.Time, bool) {
	next, any := m.Learner.Deadline()
	earlier := func(t protocol.Time, ok bool) {
		if ok && (!any || t < next) {
			next, any = t, true
		}
	}
	earlier(m.Fetcher.Deadline())
	earlier(m.catchUpDeadline())
	if m.Proposer != nil {
		earlier(m.Proposer.Deadline())
	}
	if m.frontend != nil {
		earlier(m.frontend.Deadline())
	}
	return next, any
}

// Settle ends a batch of events: it applies what was decided, lets the proposer
// pack the admitted commands, and repeats this until nothing new results.
func (m *Machine) Settle(now protocol.Time) {
	m.applyAll(now)
	if m.Proposer != nil {
		m.forwardRequests(now)
		m.Proposer.Flush(now, &m.out)
		m.applyAll(now) // a quorum may have lacked only the Accept
		if m.forwardRequests(now) {
			m.Proposer.Flush(now, &m.out)
			m.applyAll(now)
		}
	} else {
		m.forwardRequests(now)
	}
	m.catchUp(now)
	m.requestVote(now)
}

// forwardRequests passes the front end's requests to the leader: to this process's
// proposer if it leads, otherwise over the network, and to all proposers while
// no leader is known. It reports whether this process's proposer received any.
func (m *Machine) forwardRequests(now protocol.Time) (inside bool) {
	if m.frontend == nil {
		return false
	}
	var leader protocol.NodeID
	if m.Proposer != nil {
		leader = m.Proposer.Leader()
	}
	m.frontend.Flush(now, leader)
	inside = m.Proposer != nil && m.Proposer.Leading() && len(m.frontend.Out.Now) > 0
	for _, s := range m.frontend.Out.Now {
		msg := s.Msg
		switch {
		case inside:
			m.Proposer.Step(now, m.self, msg, &m.out)
		case leader != 0 && leader != m.self.ID:
			m.out.Now = append(m.out.Now, protocol.Send{To: s.To, Only: protocol.Peer{Role: protocol.RoleServer, ID: leader}, Msg: msg})
		default:
			m.out.Send(s.To, msg)
		}
	}
	m.frontend.Out.Now = m.frontend.Out.Now[:0]
	return inside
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
	for _, rec := range m.out.Records {
		m.logged += recordCost(rec)
	}
	clear(m.out.Now) // do not keep the values alive
	clear(m.out.Records)
	m.out.Now, m.out.Records, m.stepped = m.out.Now[:0], m.out.Records[:0], 0
}

// recordCost returns the approximate size of a record in the log, in bytes.
func recordCost(rec protocol.Record) uint64 {
	if v, ok := rec.(*protocol.Voted); ok {
		return uint64(len(v.Vote.Value)) + 64
	}
	return 64
}

// takeRequests removes and returns the requests from peers that are answered from the store.
func (m *Machine) takeRequests() []FetchRequest {
	requests := m.requests
	m.requests = nil
	return requests
}

// applyAll applies decided instances until no more result from them.
func (m *Machine) applyAll(now protocol.Time) {
	for {
		m.stepOwnMessages(now)
		m.recordRound()
		if len(m.out.Decided) == 0 {
			return
		}
		decided := m.out.Decided
		m.out.Decided = nil
		for _, d := range decided {
			m.apply(now, d)
		}
		m.reuse(decided)
	}
}

// reuse keeps the emptied slice for the next decisions, unless there are new ones already.
func (m *Machine) reuse(decided []protocol.Decision) {
	if m.out.Decided == nil {
		clear(decided) // do not keep the values alive
		m.out.Decided = decided[:0]
	}
}

func (m *Machine) apply(now protocol.Time, d protocol.Decision) {
	m.effects.Reset()
	before := m.List.Length()
	m.List.Apply(d.Instance, d.Value, &m.effects)
	m.reportChunks()
	m.meter.applied(now, d.Instance, m.List.Length()-before)
	if m.watch.Applied != nil {
		m.watch.Applied(d.Instance, d.Value)
	}
	m.applied += uint64(len(d.Value)) + instanceCost
	if m.effects.Members {
		m.configure(now)
	}
	m.Learner.Applied(d.Instance)
	if m.Acceptor != nil {
		m.Acceptor.Learned(d.Instance)
		if m.witness != nil {
			m.appliedByWitness(d.Instance)
		} else {
			m.decided = append(m.decided, d)
		}
	}
	if m.Proposer != nil {
		m.Proposer.Applied(now, d.Instance, &m.effects, &m.out)
	}
	if m.frontend != nil {
		m.frontend.Applied(now, d.Instance, &m.effects)
	}
}

// instanceCost is the cost of an instance in addition to its value, in
// bytes. Because of it, even no-ops eventually lead to a checkpoint.
const instanceCost = 128

// stepOwnMessages passes this process's own messages to those of its parts
// that they concern, because the network does not return them.
//
// In an acceptor or proposer process, the learner receives the Accepts (an Accept is not
// a vote, so it needs no disk) and the Heartbeats (that of a leader that is catching up
// contains the instance to reach). A list server receives everything that it sends to
// others, except messages for clients: its front end queries the list instead. Messages
// that wait for the disk come back through Step when they are durable (rule 1).
func (m *Machine) stepOwnMessages(now protocol.Time) {
	for ; m.stepped < len(m.out.Now); m.stepped++ {
		s := m.out.Now[m.stepped]
		m.meter.sent(now, s.Msg)
		switch {
		case s.To == protocol.GroupClients || s.Only != (protocol.Peer{}) && s.Only != m.self.Peer:
		case m.combined():
			m.Step(now, m.self, s.Msg)
		default:
			switch s.Msg.(type) {
			case *protocol.Accept, *protocol.Heartbeat:
				m.Learner.Step(now, m.self, s.Msg, &m.out)
			}
		}
	}
}

// combined reports whether this process is proposer, acceptor and learner at once.
func (m *Machine) combined() bool { return m.Acceptor != nil && m.Proposer != nil }

// recordRound records the highest round, which only checkpoints need.
func (m *Machine) recordRound() {
	for _, rec := range m.out.Records {
		if rec, ok := rec.(*protocol.Round); ok {
			m.Round = max(m.Round, rec.Round)
		}
	}
}
