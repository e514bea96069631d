package machine

import (
	"fmt"

	"paxos/internal/node/witness"
	"paxos/protocol"
	"paxos/storage"
)

// TakeInstall returns the checkpoint that installs the fetched head, or nil
// until all of its chunks have been taken. The machine continues meanwhile:
// its promises and votes after this view are in the log behind covers.
func (m *Machine) TakeInstall(now protocol.Time, covers storage.Position) *Frozen {
	a := &m.CatchUp.attempt
	head := a.head
	if head.Bytes == nil || a.writing || !m.Fetcher.Done() || len(a.copies) > 0 {
		return nil
	}
	if head.Applied <= m.List.Applied() { // caught up through the log meanwhile
		m.endCatchUp(now)
		return nil
	}
	a.writing = true
	f := &Frozen{Checkpoint: m.durableState(covers), Closed: m.List.TakeEntries(), Image: head.Image, length: head.Length}
	f.Checkpoint.Applied = head.Applied
	f.Checkpoint.Recovered = m.recoveryEndsAt(head.Applied)
	f.Checkpoint.Head = head.Bytes
	f.Checkpoint.ChunkCount = m.ChunkCount(head.Length)
	f.Checkpoint.Floor = head.Floor
	return f
}

// Installed must be called when f, returned by TakeInstall, is durable.
func (m *Machine) Installed(now protocol.Time, f *Frozen) error {
	defer m.endCatchUp(now)
	m.applyAll(now) // delivered decisions must be applied before the list is replaced
	applied := f.Checkpoint.Applied
	if applied > m.List.Applied() { // otherwise the log has overtaken the checkpoint while it was written
		if err := m.List.Restore(f.Checkpoint.Head); err != nil {
			return fmt.Errorf("install the checkpoint of instance %d: %w", applied, err)
		}
		m.configure(now)
		m.Learner.Applied(applied)
		m.Learner.Advance(applied)
		if m.Acceptor != nil {
			m.Acceptor.Learned(applied)
		}
		if m.Proposer != nil {
			m.Proposer.Applied(now, applied, nil, &m.out)
		}
		if m.Frontend != nil {
			m.Frontend.CaughtUp(now)
		}
		if m.Watch.Installed != nil {
			m.Watch.Installed(applied)
		}
	}
	if m.Witness != nil {
		m.Witness.Installed(witness.Head{Applied: applied, Bytes: f.Checkpoint.Head})
	}
	m.Checkpointed(f)
	return nil
}
