package node

import (
	"context"
	"slices"

	"paxos/internal/core/meeting"
	"paxos/internal/node/machine"
	"paxos/protocol"
)

// Founding returns the id of the cluster's founding, or 0 while this server does not know it. It then never changes.
func (s *Server) Founding() protocol.FoundingID {
	return protocol.FoundingID(s.calls.published.founding.Load())
}

// Founding is like Server.Founding.
func (p *Process) Founding() protocol.FoundingID { return p.loop.machine.Founding.ID() }

// Bindings returns this server's store, and those by which it knows the voters (rule 10). The slice must not be modified.
func (s *Server) Bindings() []protocol.StoreBinding { return *s.calls.published.bindings.Load() }

// Card returns what package engine presents to other nodes. The errors are those of StatusContext.
func (s *Server) Card(ctx context.Context) (meeting.Card, error) {
	return ask(ctx, s, func(protocol.Time) meeting.Card { return s.loop.machine.Card(s.loop.o.Cluster) })
}

// Dispute informs the server that another founding answers at a member's address. Its status reports that while it has no leader.
func (s *Server) Dispute(id protocol.NodeID) {
	s.calls.mailbox.do(func(protocol.Time) { s.loop.machine.Gate.Contradict(id) })
}

func (s *published) publishFounding(m *machine.Machine) {
	s.founding.Store(uint64(m.Founding.ID()))
	if last := s.bindings.Load(); last == nil || !slices.Equal(*last, m.Pins.List()) {
		s.bindings.Store(new(m.Pins.List()))
	}
}

func (b *background) foundingSaved(v protocol.FoundingVote, err error) {
	if err != nil {
		b.o.Log.Warn("cannot save the founding id", "error", err)
	}
	b.machine.Founding.Saved(b.now(), v, err)
}

func (s *serverRole) reportExclusion() {
	excluded := s.machine.Founding.Excluded()
	if excluded && !s.excluded {
		s.o.Log.Warn("the peers have not confirmed this store's founding id, so nothing is taken from them", "dir", s.o.DataDir, "founding", s.machine.Founding.ID().String(),
			"remedy", "start the other members, with this release; if they run, this is the folder of another cluster: name the right one, or rebuild it")
	}
	s.excluded = excluded
}
