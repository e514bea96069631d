package server

import (
	"time"

	"paxos/internal/peerlink"
	"paxos/node"
)

// figures returns the engine's figures, with the links as the status reports them.
func (s *Server) figures() (node.Figures, bool) {
	f, known := s.engine.Figures()
	var links []node.Link
	for _, p := range s.peerStatus() {
		links = append(links, peerlink.WithConnection(f.Links, p.ID, p.Connected, p.QueuedBytes))
	}
	if links != nil { // Options.PeerStatus is optional
		f.Links = links
	}
	return f, known
}

// slowToLeader reports whether the link to the leader is bad, and much slower than the leader's
// links to a majority. That is never so at the leader, or if all links are equally slow.
func slowToLeader(st *node.Status) bool {
	link := peerlink.Measured(st.Links, st.Leader)
	return link.Bad && link.RoundTrip > 4*st.QuorumRoundTrip
}

// maxRoundTrip is the longest round trip that is supported.
const maxRoundTrip = 2 * time.Second

// staleLimit returns the age of the list above which this server is out of date.
func (s *Server) staleLimit(f *node.Figures) time.Duration {
	// A server that is cut off has long round trips, too. Status.Leader does not
	// tell the two apart: over a slow link, it is 0 whenever a heartbeat is late.
	if f.Unanswered > 0 || f.LeaderHeard < 0 || f.LeaderHeard > s.limits.MaxStale {
		return s.limits.MaxStale
	}
	// Status.Stale includes two round trips even if nothing is missing: from the leader to a majority,
	// and from this server to the leader. Each can double while TCP waits for acknowledgements.
	return s.limits.MaxStale + 4*min(f.QuorumRoundTrip, maxRoundTrip)
}
