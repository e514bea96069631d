package node

import (
	"slices"

	"paxos/protocol"
)

// Useless is RejectTransfer.
//
// Deprecated: use RejectTransfer.
func (m *Machine) Useless(now protocol.Time, transfer uint64) { m.RejectTransfer(now, transfer) }

// TakeUseless is TakeRejected.
//
// Deprecated: use TakeRejected.
func (m *Machine) TakeUseless() error { return m.TakeRejected() }

// LeaderSays is LeaderDecided.
//
// Deprecated: use LeaderDecided.
func (m *Machine) LeaderSays() (decided protocol.Instance, heard bool) { return m.LeaderDecided() }

// TakeFetches removes and returns the requests from peers for parts of a checkpoint. It drops those
// for decisions: a caller outside this package cannot answer them, and peers then ask others.
//
// Deprecated: use OpenProcess, which answers all requests.
func (m *Machine) TakeFetches() []FetchRequest {
	return slices.DeleteFunc(m.takeRequests(), func(r FetchRequest) bool { return r.Fetch == nil })
}
