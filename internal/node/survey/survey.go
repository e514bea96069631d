package survey

import (
	"maps"
	"slices"
	"time"

	"paxos/internal/core/control"
	"paxos/internal/core/health"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
)

// Config configures a Survey.
type Config struct {
	Self   protocol.Peer
	Quorum protocol.Quorum   // the initial acceptors
	First  list.Members      // the members of an empty list
	Seeds  []protocol.NodeID // acceptors to ask in addition to the members
	ReadID uint64            // must be higher than in earlier surveys of Self
	Window int               // bytes that may be requested at once
}

const (
	// repeatEvery is the interval between two rounds of requests.
	repeatEvery = 50 * time.Millisecond
	// maxAcceptors bounds the acceptors that are asked, including former members (rule 8).
	maxAcceptors = 4 * protocol.MaxAcceptors
	// shortListAfter is the number of answers without an instance after which an acceptor's list is taken to be short.
	shortListAfter = 3
)

// Survey is one survey. It is not safe for concurrent use.
type Survey struct {
	cfg        Config
	repeatAt   protocol.Time   // 0 before the first round
	leader     protocol.NodeID // 0: none has answered
	empty      bool            // the leader has reported that nothing is decided
	full       bool            // the leader has reported that no majority has disk space
	acceptors  map[protocol.NodeID]*acceptor
	versions   control.VersionReports // of the acceptors, as each has reported its own
	conditions map[protocol.NodeID]health.Condition
	replica    replica
}

// acceptor is what an acceptor has reported.
type acceptor struct {
	answers int
	applied protocol.Instance // 0: not reported, because an acceptor with an empty list answers no Ask
}

func peer(id protocol.NodeID) protocol.Peer {
	return protocol.Peer{Role: protocol.RoleAcceptor, ID: id}
}

// New returns a survey that begins with the first Tick.
func New(cfg Config) *Survey {
	return &Survey{cfg: cfg, acceptors: map[protocol.NodeID]*acceptor{}, versions: control.VersionReports{}, conditions: map[protocol.NodeID]health.Condition{}, replica: newReplica(cfg)}
}

// Step handles a message, which may be meant for another process.
func (s *Survey) Step(now protocol.Time, from protocol.Sender, msg protocol.Message, out *protocol.Output) {
	if read, ok := msg.(*protocol.ReadAt); ok && read.Target == s.cfg.Self && read.ID == s.cfg.ReadID {
		s.leader = from.ID
		s.empty = read.Instance == 0
	}
	if h, ok := msg.(*protocol.Heartbeat); ok {
		s.full = h.Full
	}
	if from.Role != protocol.RoleAcceptor {
		return
	}
	s.add(from.ID, out)
	if a := s.acceptors[from.ID]; a != nil {
		switch answer := control.Decode(from.ID, msg).(type) {
		case control.ConditionAnswer:
			s.conditions[from.ID] = answer.Condition
			return // shortListAfter counts one answer for each round
		case control.VersionAnswer:
			s.versions[from.ID] = answer.Reports[from.ID]
		}
		a.note(msg)
	}
	s.replica.step(now, from, msg, out)
}

func (a *acceptor) note(msg protocol.Message) {
	// Only the first reports are from about the same moment. A later one would make the others seem to lag.
	if a.applied > 0 {
		return
	}
	switch msg := msg.(type) {
	case *protocol.Decided:
		a.applied = msg.Applied
	case *protocol.Trimmed:
		a.applied = msg.Applied
	case *protocol.Piece:
	default:
		return // not an answer: the acceptor may be unable to hear this process
	}
	a.answers++
}

// Tick sends what is due. It must be called after each batch of messages, and at the time that it returns.
func (s *Survey) Tick(now protocol.Time, out *protocol.Output) (next protocol.Time) {
	if now >= s.repeatAt {
		s.repeat(out)
		s.repeatAt = now.Add(repeatEvery)
	}
	members := s.replica.list.Members()
	for _, id := range slices.Concat(protocol.IDs(members.All()), s.cfg.Seeds) {
		s.add(id, out)
	}
	if at, ok := s.replica.tick(now, s.furthest(), out); ok {
		return min(at, s.repeatAt)
	}
	return s.repeatAt
}

// repeat sends the requests that have no answer yet.
func (s *Survey) repeat(out *protocol.Output) {
	if s.leader == 0 {
		out.Send(protocol.GroupProposers, &protocol.Read{ID: s.cfg.ReadID})
	}
	// Acceptors are silent without a leader, and all known ones may have been replaced.
	if s.leader == 0 && s.repeatAt != 0 {
		out.Send(protocol.GroupAcceptors, control.RollCall{}.Encode())
	}
	for _, id := range s.ids() {
		if !s.reported(id) || s.acceptors[id].applied == 0 {
			s.ask(id, out)
		}
	}
}

// add asks an acceptor if it is new.
func (s *Survey) add(id protocol.NodeID, out *protocol.Output) {
	if s.acceptors[id] == nil && len(s.acceptors) < maxAcceptors {
		s.acceptors[id] = new(acceptor)
		s.ask(id, out)
	}
}

func (s *Survey) ask(id protocol.NodeID, out *protocol.Output) {
	to := peer(id)
	out.SendTo(to, control.VersionQuestion{Target: to, Sender: control.VersionReport{Runs: control.LatestVersion}}.Encode())
	out.SendTo(to, control.ConditionQuestion{Target: to}.Encode())
	// Any applied instance will do. But a request for instance 1 makes
	// an acceptor with a trimmed list write a checkpoint, so it comes last.
	span := protocol.Span{First: 2, Last: 2}
	if s.acceptors[id].answers >= shortListAfter {
		span.First = 1
	}
	out.SendTo(to, &protocol.Ask{Target: to, Span: span})
}

func (s *Survey) ids() []protocol.NodeID { return slices.Sorted(maps.Keys(s.acceptors)) }

// reported reports whether an acceptor has answered the questions for its version and its condition.
func (s *Survey) reported(id protocol.NodeID) bool {
	_, hasVersion := s.versions[id]
	_, hasCondition := s.conditions[id]
	return hasVersion && hasCondition
}

// Conditions returns what the acceptors have reported.
func (s *Survey) Conditions() map[protocol.NodeID]health.Condition { return s.conditions }

// Leader returns the proposer that a majority has confirmed, or 0.
func (s *Survey) Leader() protocol.NodeID { return s.leader }

// Full reports whether the leader refuses values because no majority has disk space.
func (s *Survey) Full() bool { return s.full }

// Answers returns the acceptors that have answered, in the order of their ids.
func (s *Survey) Answers() (all []proposer.Follower) {
	for _, id := range s.ids() {
		if a := s.acceptors[id]; a.answers > 0 {
			all = append(all, proposer.Follower{ID: id, Applied: a.applied})
		}
	}
	return all
}

// furthest returns the acceptor that has applied most. Its id is 0 if none has answered.
func (s *Survey) furthest() (best proposer.Follower) {
	for _, a := range s.Answers() {
		if best.ID == 0 || a.Applied > best.Applied {
			best = a
		}
	}
	return best
}

// Members returns the members in the list of the most advanced acceptor, or false if they are not known yet.
func (s *Survey) Members() (list.Members, bool) {
	best := s.furthest()
	return s.replica.list.Members(), best.ID != 0 && s.replica.list.Applied() >= best.Applied
}

// Versions returns the reports of the acceptors.
func (s *Survey) Versions() control.VersionReports { return s.versions }

// Complete reports whether the leader and all members have answered.
func (s *Survey) Complete() bool {
	members, known := s.Members()
	if !known || s.leader == 0 {
		return false
	}
	for _, m := range members.All() {
		if !s.reported(m.ID) {
			return false
		}
	}
	return s.empty || !slices.ContainsFunc(s.Answers(), func(a proposer.Follower) bool { return a.Applied == 0 })
}

// Err returns an error if this release cannot read the list.
func (s *Survey) Err() error { return s.replica.err }
