package gate

import (
	"slices"
	"time"

	"paxos/internal/node/cores"
	"paxos/internal/node/founding"
	"paxos/protocol"
)

// Config has the parts of a process that its Gate uses.
type Config struct {
	Cores     *cores.Set
	Founding  *founding.Agreement
	Sightings *Sightings // nil: this process keeps none
	Progress  *Own       // nil: its store is not checked
}

// Gate checks the messages to one process. Each must be passed to Hear, and then to Admit.
type Gate struct {
	cfg Config

	leader  protocol.Ballot // of the last heartbeat whose bindings agree with this process's
	heardAt protocol.Time   // when that was, or the start

	// Since that heartbeat:
	otherLeader  protocol.Peer     // the sender of the last heartbeat that disagreed
	contradicted []protocol.NodeID // the acceptors for which others have another store, in ascending order

	dropped uint64 // see Dropped
}

// New returns a Gate that has heard no leader yet.
func New(c Config) *Gate { return &Gate{cfg: c} }

// Hear passes a message to the check for an older copy. If that completes the check with the sender,
// it returns the message that has waited for the check. The caller must handle that one first.
func (g *Gate) Hear(now protocol.Time, from protocol.Sender, msg protocol.Message, out *protocol.Output) (released protocol.Message) {
	if from.Peer == g.cfg.Cores.Self.Peer {
		return nil
	}
	if g.cfg.Sightings != nil {
		g.cfg.Sightings.Step(from, msg, out)
	}
	if g.cfg.Progress == nil {
		return nil
	}
	return g.cfg.Progress.Hear(now, from, msg, out)
}

// Admit returns the message that the other parts may handle: msg, or an Accept without its mark. It returns nil if msg is
// dropped, waits for the first check, or is handled here, as reports of the founding and messages of mismatched stores are.
func (g *Gate) Admit(now protocol.Time, from protocol.Sender, msg protocol.Message, out *protocol.Output) protocol.Message {
	checksOwnStore := g.cfg.Progress != nil && from.Peer != g.cfg.Cores.Self.Peer
	// The process ends with this turn if the check has failed, and must not vote until then.
	if checksOwnStore && (out.Fatal != nil || g.cfg.Progress.Holds(from, msg)) {
		return nil
	}
	return g.checkSender(now, from, msg, out)
}

// checkSender is Admit from the second check on.
func (g *Gate) checkSender(now protocol.Time, from protocol.Sender, msg protocol.Message, out *protocol.Output) protocol.Message {
	var store protocol.StoreID
	if from.Role.Votes() {
		store = g.cfg.Cores.Pins.Store(from.ID)
	}
	bound := store != 0
	if bound && store != from.Store {
		g.stepMismatched(now, from, msg, out)
		return nil
	}
	// A report passes while this server is excluded, because only a report can confirm a copied store.
	if report, ok := msg.(*protocol.Founding); ok {
		g.cfg.Founding.Step(from, report, out)
		return nil
	}
	if g.cfg.Founding.Excluded() {
		return nil
	}
	if msg = g.checkLeader(now, from.Peer, bound, msg); msg == nil {
		g.dropped++
	}
	return msg
}

// checkLeader is the third check of Admit. bound is set if this process has a binding for the sender.
func (g *Gate) checkLeader(now protocol.Time, from protocol.Peer, bound bool, msg protocol.Message) protocol.Message {
	switch msg := msg.(type) {
	case *protocol.Prepare:
		g.compareBindings(msg.Pins)
	case *protocol.Promise:
		g.compareBindings(msg.Pins)
	case *protocol.Heartbeat:
		if g.gone(from, bound) {
			return nil
		}
		if !g.mayFollow(msg) {
			g.otherLeader = from
			return nil
		}
		g.follow(now, msg)
	case *protocol.Accept:
		if from == g.otherLeader || g.gone(from, bound) {
			return nil
		}
		// A mark decides instances, and only a heartbeat shows its leader's bindings. The mark is repeated after that.
		if msg.Ballot != g.leader && !msg.Mark.IsZero() {
			return &protocol.Accept{Ballot: msg.Ballot, Instance: msg.Instance, Value: msg.Value}
		}
	case *protocol.Decided, *protocol.Trimmed, *protocol.Piece:
		if g.gone(from, bound) || !g.exchangesWith(from, bound) {
			return nil
		}
	case *protocol.Ask, *protocol.Fetch, *protocol.ReadAt, *protocol.Checksum, *protocol.Compare, *protocol.Compared, *protocol.StoreMismatch:
		if !g.exchangesWith(from, bound) {
			return nil
		}
	}
	return msg
}

// exchangesWith reports whether parts of the list may come from a process or go to it. While
// another cluster is heard, a process whose store is not bound here may belong to that one.
func (g *Gate) exchangesWith(from protocol.Peer, bound bool) bool {
	return !g.HearsOtherCluster() || bound && from != g.otherLeader
}

// gone reports whether a sender is a voter that was removed. Its binding
// was dropped, so an empty store under its name would not be recognized.
func (g *Gate) gone(from protocol.Peer, bound bool) bool {
	if bound || !from.Role.Votes() {
		return false
	}
	members := g.cfg.Cores.List.Members()
	return from.ID < members.Next && !protocol.HasMember(members.All(), from.ID)
}

// stepMismatched handles a message from another store than the one that its sender is bound to. It
// changes nothing here, but lets a leader stop the sender, and a candidate learn the bindings.
func (g *Gate) stepMismatched(now protocol.Time, from protocol.Sender, msg protocol.Message, out *protocol.Output) {
	g.Contradict(from.ID)
	switch msg := msg.(type) {
	case *protocol.Heartbeat:
		g.compareBindings(msg.Pins)
		g.otherLeader = from.Peer
	case *protocol.Prepare:
		if a := g.cfg.Cores.Acceptor; a != nil {
			a.Step(now, from, msg, out)
		}
	case *protocol.Accepted, *protocol.HeartbeatAck, *protocol.Promise, *protocol.PreVoteResponse, *protocol.Nack, *protocol.Trimmed:
		if p := g.cfg.Cores.Proposer; p != nil {
			p.Step(now, from, msg, out)
			return // it counts the message itself
		}
	}
	g.dropped++
}

// mayFollow reports whether a leader's heartbeat may be handled. One that has another store for this
// process's own acceptor stops that acceptor. That is right, unless the acceptor has something to lose
// and the leader is wrong about others as well.
func (g *Gate) mayFollow(h *protocol.Heartbeat) bool {
	own, others := g.compareBindings(h.Pins)
	return !others || own && !g.cfg.Cores.HasHistory()
}

func (g *Gate) follow(now protocol.Time, h *protocol.Heartbeat) {
	g.leader = h.Ballot
	g.heardAt = now
	g.otherLeader = protocol.Peer{}
	g.contradicted = g.contradicted[:0]
	g.cfg.Founding.Follow(h)
}

// compareBindings records the acceptors for which another process has other stores, and
// reports whether this process's own acceptor is one of them, and whether others are.
func (g *Gate) compareBindings(theirs []protocol.StoreBinding) (own, others bool) {
	for _, binding := range theirs {
		if store := g.cfg.Cores.Pins.Store(binding.Acceptor); store == 0 || store == binding.Store {
			continue
		}
		g.Contradict(binding.Acceptor)
		if g.cfg.Cores.Acceptor != nil && binding.Acceptor == g.cfg.Cores.Self.ID {
			own = true
		} else {
			others = true
		}
	}
	return own, others
}

// Contradict records that another store uses a member's name.
func (g *Gate) Contradict(id protocol.NodeID) {
	if i, found := slices.BinarySearch(g.contradicted, id); !found {
		g.contradicted = slices.Insert(g.contradicted, i, id)
	}
}

// leaderlessAfter is how long a process must have been without a leader before it reports contradictions.
// Until then they are most likely due to a single wiped acceptor, which the leader stops.
const leaderlessAfter = 2 * time.Second

// Contradictions returns the acceptors whose stores keep this process from having a leader, if there are any.
// If this process leads, the call also counts as hearing a leader.
func (g *Gate) Contradictions(now protocol.Time) []protocol.NodeID {
	if g.cfg.Cores.Leading() { // a proposer does not receive its own heartbeats
		g.heardAt = now
		g.contradicted = g.contradicted[:0]
	}
	if now.Sub(g.heardAt) < leaderlessAfter {
		return nil
	}
	return g.contradicted
}

// Leader returns the ballot of the last heartbeat that was admitted.
func (g *Gate) Leader() protocol.Ballot { return g.leader }

// HeardAt returns when this process last had a leader, or 0 if it has had none.
func (g *Gate) HeardAt() protocol.Time { return g.heardAt }

// HearsOtherCluster reports whether a leader with other stores has been heard since the last heartbeat that was admitted.
func (g *Gate) HearsOtherCluster() bool { return g.otherLeader != protocol.Peer{} }

// Dropped returns the number of messages that were dropped because of their sender's store.
func (g *Gate) Dropped() uint64 { return g.dropped }
