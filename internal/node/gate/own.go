package gate

import (
	"fmt"
	"slices"
	"time"

	"paxos/internal/core/meeting"
	"paxos/internal/folder/datadir"
	"paxos/internal/node/features"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

const (
	// reportEvery is the interval between two reports of a store that makes progress.
	// The last report must leave before an idle group falls asleep.
	reportEvery = 500 * time.Millisecond
	// repeatEvery is the interval at which an acceptor of the multicast roles repeats its last report.
	// A datagram may be lost, and a proposer that starts does not ask.
	repeatEvery = 5 * time.Second
	// askEvery is the shortest interval between two questions to one peer.
	askEvery = 50 * time.Millisecond
	// maxPeers bounds the peers that are remembered (rule 8). A forgotten one is asked again.
	maxPeers = 4 * protocol.MaxAcceptors
)

// OwnConfig configures an Own.
type OwnConfig struct {
	Self      protocol.Sender
	Life      uint64 // random
	Formatted bool   // the store was formatted at this start, so no peer has seen it
	// Current returns the end of the durable log, and the promised round, which need not be durable yet.
	Current  func() protocol.Progress
	Features *features.Table
}

// Own reports the progress of a voter's own store, and checks the store against the sightings of its peers.
type Own struct {
	cfg      OwnConfig
	began    protocol.Progress
	reported protocol.Progress
	reportAt protocol.Time
	repeatAt protocol.Time
	peers    []peer
	gaps     []wal.Gap // see SetGaps
}

// peer is a voter or proposer that was heard.
type peer struct {
	protocol.Sender
	checked     bool             // the store includes its sighting
	reconnected bool             // it was checked on an earlier connection
	nextAskAt   protocol.Time    // the earliest time of the next question
	held        protocol.Message // its last message that waits for the check
}

// NewOwn returns the Own of a voter that has not written anything since its start.
func NewOwn(cfg OwnConfig) *Own { return &Own{cfg: cfg, began: cfg.Current()} }

// Report reports the store's progress, if that is due. It needs no deadline: heartbeats and elections cause turns.
func (o *Own) Report(now protocol.Time, out *protocol.Output) {
	if now < o.reportAt {
		return
	}
	o.reportAt = now.Add(reportEvery)
	r := o.Current()
	// Until the first commit, the log may end with the marker of a clean close, which it can lose without harm.
	committed := r.Reached.Segment != o.began.Segment || r.Reached.Offset != o.began.Offset
	repeats := o.cfg.Self.Role == protocol.RoleAcceptor && now >= o.repeatAt
	if committed && (r.Reached != o.reported || repeats) {
		o.repeatAt = now.Add(repeatEvery)
		o.reported = r.Reached
		out.PersistOne(nil, protocol.GroupAcceptors, r) // a crash must not take the round back (rule 1)
	}
}

// Current returns the store's progress, which need not be durable yet.
func (o *Own) Current() *protocol.ProgressReport {
	return &protocol.ProgressReport{Life: o.cfg.Life, Began: o.began, Reached: o.cfg.Current()}
}

// Hear must see every message of another process. It asks the sender for its sighting if necessary, and
// fails out if the store is behind that. When the check passes, it returns the message that Holds has kept.
func (o *Own) Hear(now protocol.Time, from protocol.Sender, msg protocol.Message, out *protocol.Output) (released protocol.Message) {
	if !from.Role.Votes() && from.Role != protocol.RoleProposer {
		return nil
	}
	p := o.peer(from)
	switch msg := msg.(type) {
	case *protocol.ProgressReport:
		if msg.Asked == o.cfg.Self.Peer { // the peer was away, and has missed reports
			o.reported = protocol.Progress{}
		}
	case *protocol.ProgressSeen:
		o.check(from.Peer, msg.Seen, out)
		// An answer to an earlier life may lack later sightings.
		p.checked = p.checked || msg.Seen.Store == o.cfg.Self.Store && msg.Life == o.cfg.Life
	case *protocol.Sightings:
		for _, seen := range msg.Seen {
			o.check(from.Peer, seen, out)
		}
	}
	if out.Fatal != nil {
		return nil
	}
	if !p.checked {
		o.ask(now, p, out)
		return nil
	}
	released = p.held
	*p = peer{Sender: from, checked: true}
	return released
}

func (o *Own) ask(now protocol.Time, p *peer, out *protocol.Output) {
	if now < p.nextAskAt {
		return
	}
	p.nextAskAt = now.Add(askEvery)
	out.SendTo(p.Peer, &protocol.ProgressReport{Asked: p.Peer, Life: o.cfg.Life, Began: o.began})
	out.SendTo(p.Peer, o.cfg.Features.Question(p.Peer)) // a process that is too old answers only this, and is then logged
}

// Holds reports whether a message of another process must wait for the check, and then keeps it.
func (o *Own) Holds(from protocol.Sender, msg protocol.Message) bool {
	var bindings []protocol.StoreBinding
	switch msg := msg.(type) {
	case *protocol.Prepare:
		bindings = msg.Pins
	case *protocol.Promise:
		bindings = msg.Pins
	case *protocol.Heartbeat:
		bindings = msg.Pins
	}
	// A peer that has not bound this store does not count it. It may have to stop it, as a wiped one.
	if !slices.Contains(bindings, protocol.StoreBinding{Acceptor: o.cfg.Self.ID, Store: o.cfg.Self.Store}) {
		return false
	}
	p := o.peer(from)
	// A follower whose connection has ended waits only briefly for its leader, so that delay could cost an election.
	if p.checked || p.reconnected && msg.Type() == protocol.TypeHeartbeat {
		return false
	}
	p.held = msg
	return true
}

// Disconnected requires another check with a list server. A snapshot may include the memory
// of this process, which then notices nothing but the end of its connections.
func (o *Own) Disconnected(id protocol.NodeID) {
	for i, p := range o.peers {
		if p.Role == protocol.RoleServer && p.ID == id {
			o.peers[i] = peer{Sender: p.Sender, reconnected: p.checked || p.reconnected}
		}
	}
}

// peer returns the entry of a sender. It is valid until the next call.
func (o *Own) peer(from protocol.Sender) *peer {
	for i := range o.peers {
		if o.peers[i].Sender == from {
			return &o.peers[i]
		}
	}
	if len(o.peers) == maxPeers {
		o.peers = slices.Delete(o.peers, 0, 1)
	}
	o.peers = append(o.peers, peer{Sender: from, checked: o.cfg.Formatted})
	return &o.peers[len(o.peers)-1]
}

// SetGaps names the parts of the log that salvages have passed over, and requires another check with each peer.
// A salvage takes an older copy beyond its sightings, but these then lie in a gap.
func (o *Own) SetGaps(gaps []wal.Gap) {
	o.gaps = gaps
	o.peers = nil
}

func (o *Own) inGap(p protocol.Progress) bool {
	at := wal.Position{Segment: p.Segment, Offset: int64(p.Offset)}
	return slices.ContainsFunc(o.gaps, func(g wal.Gap) bool { return g.From.Less(at) && at.Less(g.To) })
}

// check fails out if a sighting is of this store, and the store is behind it.
func (o *Own) check(from protocol.Peer, seen protocol.Sighting, out *protocol.Output) {
	if seen.Store != o.cfg.Self.Store || meeting.Includes(o.Current(), seen) && !o.inGap(seen.Reached) {
		return
	}
	had := seen.Reached
	out.Fail(fmt.Errorf("%w: %s %s knows it with round %d and its log at %d:%d, but it started with round %d at %d:%d; "+
		"put the current folder back, or "+datadir.Remedy,
		storage.ErrOutdated, from.Role, from.ID, had.Round, had.Segment, had.Offset, o.began.Round, o.began.Segment, o.began.Offset))
}
