package server

import (
	"paxos/internal/discovery"
	"paxos/internal/node"
	"paxos/internal/node/meter"
)

// figures returns the engine's figures, with the condition by this server's limits, and the links as the status reports them.
func (s *Server) figures() (node.Figures, bool) {
	f, known := s.engine.Figures()
	f.Condition, _ = f.Judge(s.limits.MaxStale)
	var links []meter.Link
	for _, p := range s.peerStatus() {
		links = append(links, discovery.Link(f.Links, p.ID, p.Connected, p.QueuedBytes))
	}
	if links != nil { // Options.PeerStatus is optional
		f.Links = links
	}
	return f, known
}
