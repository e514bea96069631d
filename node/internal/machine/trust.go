package machine

import (
	"slices"
	"time"

	"paxos/protocol"
)

// Voters that have lost their stores can found a second cluster with the same name and members. Its
// instances have other values, so a process takes nothing from a store that contradicts its
// bindings, or from a leader whose bindings do (rule 10). The cores check the store of a vote or
// promise themselves. This check is in front of them, and also covers decisions and checkpoints.
type trust struct {
	leader  protocol.Ballot // of the last heartbeat whose bindings agree with this process's
	heardAt protocol.Time   // when that was, or the start

	// Since that heartbeat:
	otherLeader  protocol.Peer     // the sender of the last heartbeat that disagreed
	contradicted []protocol.NodeID // the acceptors for which others have another store, in ascending order

	dropped uint64 // messages
}

// admit returns the message that the cores may handle, or nil if they must not.
func (m *Machine) admit(now protocol.Time, from protocol.Sender, msg protocol.Message) protocol.Message {
	t := &m.trust
	var bound protocol.StoreID // of the sender
	if from.Role.Votes() {
		bound = m.Pins.Store(from.ID)
	}
	if bound != 0 && bound != from.Store {
		m.stepMismatched(now, from, msg)
		return nil
	}
	if report, ok := msg.(*protocol.Founding); ok {
		m.Founding.Step(from, report, &m.out)
		return nil
	}
	if m.Founding.Excluded() {
		return nil
	}
	switch msg := msg.(type) {
	case *protocol.Prepare:
		m.compareBindings(msg.Pins)
		return msg
	case *protocol.Promise:
		m.compareBindings(msg.Pins)
		return msg
	case *protocol.Heartbeat:
		if m.gone(from, bound) {
			break
		}
		if !m.mayFollow(msg) {
			t.otherLeader = from.Peer
			break
		}
		t.leader, t.heardAt, t.otherLeader, t.contradicted = msg.Ballot, now, protocol.Peer{}, t.contradicted[:0]
		m.Founding.Follow(msg)
		return msg
	case *protocol.Accept:
		if from.Peer == t.otherLeader || m.gone(from, bound) {
			break
		}
		if msg.Ballot != t.leader && !msg.Mark.IsZero() { // the mark is repeated after the leader's next heartbeat
			return &protocol.Accept{Ballot: msg.Ballot, Instance: msg.Instance, Value: msg.Value}
		}
		return msg
	case *protocol.Decided, *protocol.Trimmed, *protocol.Piece:
		if !m.gone(from, bound) && t.exchangesWith(from, bound) {
			return msg
		}
	case *protocol.Ask, *protocol.Fetch, *protocol.ReadAt, *protocol.Checksum, *protocol.Compare, *protocol.Compared, *protocol.StoreMismatch:
		if t.exchangesWith(from, bound) {
			return msg
		}
	default:
		return msg
	}
	t.dropped++
	return nil
}

// exchangesWith reports whether parts of the list may come from a process or go to it. While
// another cluster is heard, a process whose store is not bound here may belong to that one.
func (t *trust) exchangesWith(from protocol.Sender, bound protocol.StoreID) bool {
	return t.otherLeader == protocol.Peer{} || bound != 0 && from.Peer != t.otherLeader
}

// gone reports whether a sender is a voter that was removed. Its binding
// was dropped, so an empty store under its name would not be recognized.
func (m *Machine) gone(from protocol.Sender, bound protocol.StoreID) bool {
	if bound != 0 || !from.Role.Votes() {
		return false
	}
	members := m.List.Members()
	return from.ID < members.Next && !protocol.HasMember(members.All(), from.ID)
}

// stepMismatched handles a message from another store than the one that its sender is bound to. It
// changes nothing here, but lets a leader stop the sender, and a candidate learn the bindings.
func (m *Machine) stepMismatched(now protocol.Time, from protocol.Sender, msg protocol.Message) {
	m.trust.contradict(from.ID)
	switch msg := msg.(type) {
	case *protocol.Heartbeat:
		m.compareBindings(msg.Pins)
		m.trust.otherLeader = from.Peer
	case *protocol.Prepare:
		if m.Acceptor != nil {
			m.Acceptor.Step(now, from, msg, &m.out)
		}
	case *protocol.Accepted, *protocol.HeartbeatAck, *protocol.Promise, *protocol.PreVoteResponse, *protocol.Nack, *protocol.Trimmed:
		if m.Proposer != nil {
			m.Proposer.Step(now, from, msg, &m.out)
			return // it counts the message itself
		}
	}
	m.trust.dropped++
}

// mayFollow reports whether a leader's heartbeat may be handled. One that has another store for this
// process's own acceptor stops that acceptor. That is right, unless the acceptor has something to lose
// and the leader is wrong about others as well.
func (m *Machine) mayFollow(h *protocol.Heartbeat) bool {
	own, others := m.compareBindings(h.Pins)
	return !others || own && !m.HasHistory()
}

// compareBindings records the acceptors for which another process has other stores, and
// reports whether this process's own acceptor is one of them, and whether others are.
func (m *Machine) compareBindings(theirs []protocol.StoreBinding) (own, others bool) {
	for _, binding := range theirs {
		if bound := m.Pins.Store(binding.Acceptor); bound == 0 || bound == binding.Store {
			continue
		}
		m.trust.contradict(binding.Acceptor)
		if m.Acceptor != nil && binding.Acceptor == m.self.ID {
			own = true
		} else {
			others = true
		}
	}
	return own, others
}

func (t *trust) contradict(id protocol.NodeID) {
	if i, found := slices.BinarySearch(t.contradicted, id); !found {
		t.contradicted = slices.Insert(t.contradicted, i, id)
	}
}

// Dispute records that another store stands in a member's place, although no message has shown it.
func (m *Machine) Dispute(id protocol.NodeID) { m.trust.contradict(id) }

// Distrusted returns the number of messages that were dropped because of their sender's store.
func (m *Machine) Distrusted() uint64 { return m.trust.dropped }

// leaderlessAfter is how long a process must have been without a leader before it reports contradictions.
// Until then they are most likely due to a single wiped acceptor, which the leader stops.
const leaderlessAfter = 2 * time.Second

// Contradictions returns the acceptors whose stores keep this process from having a leader, if there are any.
func (m *Machine) Contradictions(now protocol.Time) []protocol.NodeID {
	if m.Proposer != nil && m.Proposer.Leading() { // a proposer does not receive its own heartbeats
		m.trust.heardAt, m.trust.contradicted = now, m.trust.contradicted[:0]
	}
	if now.Sub(m.trust.heardAt) < leaderlessAfter {
		return nil
	}
	return m.trust.contradicted
}
