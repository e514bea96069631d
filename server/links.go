package server

import (
	"time"

	"paxos/node"
	"paxos/protocol"
)

// linkTo returns the link to a peer. Without a measurement, only its ID is set.
func linkTo(st *node.Status, id protocol.NodeID) node.Link {
	for _, link := range st.Links {
		if link.ID == id {
			return link
		}
	}
	return node.Link{ID: id}
}

// peerLink combines the measurement of a link with the state of its connection.
func peerLink(st *node.Status, p PeerStatus) node.Link {
	link := linkTo(st, p.ID)
	link.Backlog = max(link.Backlog, uint64(p.QueuedBytes)) // the measured backlog does not grow while the peer is silent
	link.Bad = link.Bad || !p.Connected
	return link
}

// figures returns the engine's figures, with the links as the status reports them.
func (s *Server) figures() (node.Figures, bool) {
	f, known := s.engine.Figures()
	var links []node.Link
	for _, p := range s.peerStatus() {
		links = append(links, peerLink(&f.Status, p))
	}
	if links != nil { // Options.PeerStatus is optional
		f.Links = links
	}
	return f, known
}

// slowToLeader reports whether the link to the leader is bad, and much slower than the leader's
// links to a majority. That is never so at the leader, or if all links are equally slow.
func slowToLeader(st *node.Status) bool {
	link := linkTo(st, st.Leader)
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
