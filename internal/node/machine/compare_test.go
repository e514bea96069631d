package machine

import (
	"errors"
	"testing"

	"paxos/internal/node/compare"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// Two of three full servers are a majority, though not of four voters.
func TestAWitnessDoesNotCountWhenReplicasAreCompared(t *testing.T) {
	m := newTestMachine(t)
	m.List = list.New(list.Options{Members: list.FirstMembers([]protocol.Member{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4, Kind: protocol.KindWitness}})})
	m.Comparer = compare.NewComparer(m.Self.Peer, m.List, new(compare.Chunks))
	for i, sum := range []uint64{5, 6, 6} {
		id := protocol.NodeID(i + 1)
		from := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: id}, Store: m.Pins.Store(id)}
		m.Step(0, from, &protocol.Checksum{Index: protocol.ChunkEntries, Sum: sum})
	}
	if err := m.Output().Fatal; !errors.Is(err, storage.ErrDiverged) {
		t.Errorf("%v, want %v", err, storage.ErrDiverged)
	}
}
