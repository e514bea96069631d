package health

import (
	"time"

	"paxos/protocol"
)

// Offer is a request for a transfer, which ends with the leadership. A leading list server grants it when a successor has reported,
// after the request, that it is fit. An earlier report does not suffice: the successor may have stopped a moment ago, or while the cluster slept.
type Offer struct {
	Request protocol.TransferLeadership
	since   protocol.Time
	until   protocol.Time
}

// offerLasts is how long the leader waits for the successor, unless the request is repeated.
const offerLasts = 2 * time.Second

// Begin records a request, or its repetition.
func (o *Offer) Begin(now protocol.Time, request protocol.TransferLeadership) {
	if now >= o.until || request != o.Request {
		*o = Offer{Request: request, since: now}
	}
	o.until = now.Add(offerLasts)
}

// Open reports whether the leader with the given ballot waits for a successor.
func (o *Offer) Open(now protocol.Time, leader protocol.Ballot) bool {
	return now < o.until && o.Request.Ballot == leader
}

// TakenBy reports whether a server that has just sent a message is the awaited successor. last is its last report.
func (o *Offer) TakenBy(id protocol.NodeID, last *protocol.LinkReport) bool {
	awaited := o.Request.Target == 0 || o.Request.Target == id
	return awaited && last.Fit && last.Echo >= o.since
}
