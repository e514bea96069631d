package machine

import (
	"paxos/protocol"
)

// Waiting returns the number of calls that wait at the front end.
func (m *Machine) Waiting() int {
	if m.Frontend == nil {
		return 0
	}
	return m.Frontend.Waiting()
}

// FreshAt returns a time before which nothing was decided that this process lacks, or 0 if it knows none.
// Without link reports from the leader, it is the arrival of the last heartbeat that announced nothing new.
func (m *Machine) FreshAt() protocol.Time {
	if m.Links == nil {
		return m.caughtUpAt
	}
	return m.Links.FreshAt()
}
