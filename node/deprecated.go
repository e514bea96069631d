package node

import "paxos/protocol"

// Useless is RejectTransfer.
//
// Deprecated: use RejectTransfer.
func (m *Machine) Useless(now protocol.Time, transfer uint64) { m.RejectTransfer(now, transfer) }

// TakeUseless is TakeRejected.
//
// Deprecated: use TakeRejected.
func (m *Machine) TakeUseless() error { return m.TakeRejected() }
