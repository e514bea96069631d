package machine

import (
	"paxos/internal/core/control"
	"paxos/internal/node/witness"
	"paxos/protocol"
	"paxos/storage"
)

// witnessDue is CheckpointDue for a witness, whose checkpoint waits for those of the others, less patiently if it is urgent.
func (m *Machine) witnessDue(now protocol.Time, listDue, urgent bool) bool {
	if listDue && !m.Witness.Waits() { // a head that waits is kept: under load, the others would never reach the latest one
		m.takeWitnessHead()
		m.Checkpoints.HeadTaken()
	}
	return m.Witness.Advance(now, m.List.Members().Voters, urgent)
}

// witnessApplied takes the head if i is the last instance of the old voters. A change of the voters is
// settled when a majority has a checkpoint from there on. Without new commands, the other voters write
// no later one, and a witness with a later head would wait for it in vain.
func (m *Machine) witnessApplied(i protocol.Instance) {
	if members := m.List.Members(); members.Changing() && i+1 == members.From {
		m.takeWitnessHead()
	}
}

func (m *Machine) takeWitnessHead() {
	m.Witness.Await(witness.Head{Applied: m.List.Applied(), Bytes: m.List.AppendHead(nil)})
}

// askForCheckpoints makes the other voters write the checkpoints for which a requested one of a witness waits.
func (m *Machine) askForCheckpoints(now protocol.Time) {
	if through, due := m.Witness.Asks(now); due {
		for _, peer := range m.Peers() {
			m.out.SendTo(peer, control.CheckpointRequest{Target: peer, Through: through}.Encode())
		}
	}
}

// freezeWitness is Freeze for a witness. Without a new head, the checkpoint only shortens the log.
func (m *Machine) freezeWitness(covers storage.Position) *Frozen {
	head := m.Witness.Head()
	f := &Frozen{Checkpoint: m.durableState(covers)}
	f.Checkpoint.Applied = head.Applied
	f.Checkpoint.Head = head.Bytes
	f.Checkpoint.Recovered = m.recoveryEndsAt(head.Applied)
	return f
}

// OnlyCopy reports whether this server leads with the help of a witness, and the other full voters are
// away, or lack votes that the witness has deleted. Then its disk may have the only copy of older data.
func (m *Machine) OnlyCopy(now protocol.Time) bool {
	members := m.List.Members()
	return members.Witness() != 0 && m.Leading() && m.copies.Overdue(now)
}
