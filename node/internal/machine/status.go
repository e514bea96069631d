package machine

import (
	"paxos/protocol"
)

// Self returns this process, with its store.
func (m *Machine) Self() protocol.Sender { return m.self }

// Waiting returns the number of calls that wait at the front end.
func (m *Machine) Waiting() int {
	if m.Frontend == nil {
		return 0
	}
	return m.Frontend.Waiting()
}
