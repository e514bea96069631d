package discovery

import (
	"paxos/internal/node/meter"
	"paxos/protocol"
)

// MeasuredLink returns the link to a peer. Only its ID is set while a group sleeps.
func MeasuredLink(links []meter.Link, id protocol.NodeID) meter.Link {
	for _, link := range links {
		if link.ID == id {
			return link
		}
	}
	return meter.Link{ID: id}
}

// Link is MeasuredLink, corrected by the state of the connection.
func Link(links []meter.Link, id protocol.NodeID, connected bool, queuedBytes int64) meter.Link {
	link := MeasuredLink(links, id)
	link.Backlog = max(link.Backlog, uint64(queuedBytes)) // the measured backlog does not grow while the peer is silent
	link.Bad = link.Bad || !connected
	return link
}
