package gate

import (
	"slices"

	"paxos/internal/core/meeting"
	"paxos/protocol"
)

// Sightings holds the last sighting of each voter's store.
type Sightings struct {
	self     protocol.Peer
	bindings *protocol.StoreBindings
	list     []protocol.Sighting
	unsaved  bool
}

// NewSightings returns the Sightings of a process, with those that it has saved.
func NewSightings(self protocol.Peer, bindings *protocol.StoreBindings, saved []protocol.Sighting) *Sightings {
	return &Sightings{self: self, bindings: bindings, list: saved}
}

// sightingsPerMessage keeps a message within the smallest datagram.
const sightingsPerMessage = 8

// Step handles a message of another process, before the acceptor does.
func (s *Sightings) Step(from protocol.Sender, msg protocol.Message, out *protocol.Output) {
	switch msg := msg.(type) {
	case *protocol.ProgressReport:
		s.onReport(from, msg, out)
	case *protocol.PreVote:
		// A copy that this voter cannot reach may join the same quorum. The sightings leave
		// before the answer, so the candidate passes them on before its Prepare.
		if s.self.Role.Votes() {
			for some := range slices.Chunk(s.List(), sightingsPerMessage) {
				out.SendTo(from.Peer, &protocol.Sightings{Via: from.Peer, Seen: some})
			}
		}
	case *protocol.Sightings:
		if msg.Via == s.self {
			out.Send(protocol.GroupAcceptors, &protocol.Sightings{Seen: msg.Seen})
		}
	}
}

func (s *Sightings) onReport(from protocol.Sender, r *protocol.ProgressReport, out *protocol.Output) {
	seen := protocol.Sighting{Store: from.Store}
	at := slices.IndexFunc(s.list, func(x protocol.Sighting) bool { return x.Store == from.Store })
	if at >= 0 {
		seen = s.list[at]
	}
	reported := r.Reached != protocol.Progress{}
	if r.Asked == s.self || reported && !meeting.Includes(r, seen) {
		out.SendTo(from.Peer, &protocol.ProgressSeen{Life: r.Life, Seen: seen})
		return
	}
	latest := protocol.Sighting{Store: from.Store, Life: r.Life, Reached: r.Reached}
	if !reported || latest == seen || !s.bound(from.Store) {
		return
	}
	if at >= 0 {
		s.list = slices.Delete(s.list, at, at+1)
	} else { // a new member; those that were removed have no binding any more (rule 8)
		s.list = slices.DeleteFunc(s.list, func(x protocol.Sighting) bool { return !s.bound(x.Store) })
	}
	s.list = append(s.list, latest)
	s.unsaved = true
}

func (s *Sightings) bound(store protocol.StoreID) bool {
	return slices.ContainsFunc(s.bindings.List(), func(b protocol.StoreBinding) bool { return b.Store == store })
}

// List returns a copy of the sightings.
func (s *Sightings) List() []protocol.Sighting { return slices.Clone(s.list) }

// TakeUnsaved returns all sightings if they have changed since the last call, and otherwise nil.
func (s *Sightings) TakeUnsaved() []protocol.Sighting {
	if !s.unsaved {
		return nil
	}
	s.unsaved = false
	return s.List()
}
