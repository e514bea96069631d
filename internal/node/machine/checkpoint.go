package machine

import (
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// Frozen is a view of a machine's state that a background
// goroutine can write while the machine continues.
type Frozen struct {
	Checkpoint storage.Checkpoint // complete except for its chunks
	Closed     []list.Closed      // chunks to find in the log, or to compress
	Image      *storage.Image     // precedes the chunks that the peer sent; nil: there is none
	length     uint64             // of the list in this view
}

// chunks returns how many chunks are durable once f is.
func (f *Frozen) chunks() uint64 { return f.length / protocol.ChunkEntries }

// Limits bound what may wait for a checkpoint.
type Limits struct {
	Threshold uint64 // bytes of values between two checkpoints
	VoteBytes int    // of the acceptor
	Open      int    // instances above its trim point
}

// RequestCheckpoint makes a checkpoint due, unless the last one has everything that is applied.
func (m *Machine) RequestCheckpoint() { m.Checkpoints.Request(m.List.Applied()) }

// prepareFor requests a checkpoint if a peer asks for a chunk that this process has
// only in memory. The peer then gets it when it asks again, even if the cluster is idle.
func (m *Machine) prepareFor(f *protocol.Fetch) {
	view := m.List.View()
	if f.Kind == protocol.BlobChunk && f.Number >= view.InMemory()/protocol.ChunkEntries && f.Number < view.Length()/protocol.ChunkEntries {
		m.RequestCheckpoint()
	}
}

// CheckpointDue reports whether it is time for a checkpoint. If so, the caller must Freeze the machine.
func (m *Machine) CheckpointDue(now protocol.Time, limits Limits) bool {
	due := m.Checkpoints.ListDue(limits.Threshold)
	wanted := m.wantsCheckpoint()
	if m.Witness != nil {
		urgent := wanted || m.votesFull(limits) || m.recoveryEndsAt(m.List.Applied())
		due = m.witnessDue(now, due, urgent)
		wanted = false
	}
	return due || wanted || m.Checkpoints.WriteDue(limits.Threshold)
}

// votesFull reports whether three quarters of the space for votes are used.
func (m *Machine) votesFull(limits Limits) bool {
	open := m.List.Applied() - m.Acceptor.TrimPoint()
	return m.Acceptor.Stats().Bytes >= limits.VoteBytes/4*3 || open >= protocol.Instance(limits.Open/4*3)
}

// Freeze returns a view of the current state. covers is the end of the durable part of the
// log at this moment. The state reflects at least that part, so replay may start there.
func (m *Machine) Freeze(covers storage.Position) *Frozen {
	m.Checkpoints.Began()
	if m.Witness != nil {
		return m.freezeWitness(covers)
	}
	m.Checkpoints.HeadTaken()
	f := &Frozen{Checkpoint: m.durableState(covers), Closed: m.List.TakeEntries(), length: m.List.Length()}
	f.Checkpoint.Applied = m.List.Applied()
	f.Checkpoint.Recovered = m.recoveryEndsAt(m.List.Applied())
	head := m.List.Head()
	f.Checkpoint.Head = head.Bytes
	f.Checkpoint.HeadTail = head.Tail
	f.Checkpoint.HeadEntries = head.Entries
	f.Checkpoint.ChunkCount = m.ChunkCount(f.length)
	f.Checkpoint.Floor = m.floor()
	f.Checkpoint.Decided = m.decided
	m.decided = nil // the background goroutine owns the slice from here on
	return f
}

// durableState returns the parts of a checkpoint other than the list.
// The bindings must outlive the records that the checkpoint replaces (rule 10).
func (m *Machine) durableState(covers storage.Position) storage.Checkpoint {
	c := storage.Checkpoint{Covers: covers, Round: m.Round, Pins: m.Pins.List()}
	if m.Acceptor != nil {
		c.Promised = m.Acceptor.Promised()
	}
	return c
}

// Checkpointed must be called when f is durable. Only
// then may the votes up to it be deleted (rule 7).
func (m *Machine) Checkpointed(f *Frozen) {
	// The list may have moved on since the freeze, but only the frozen state is durable.
	applied := f.Checkpoint.Applied
	m.Checkpoints.Durable(applied)
	m.retention.obsolete.checkpointed(&f.Checkpoint, f.length)
	m.List.Checkpointed(f.chunks())
	f.Closed = nil // do not keep the values alive
	f.Checkpoint.Decided = nil
	m.Learner.Checkpointed(applied)
	if m.Acceptor != nil {
		m.Acceptor.Trim(applied)
		m.dropBindings() // those of removed voters have waited for the trim point
	}
	if f.Checkpoint.Recovered {
		m.endRecovery()
	}
	if m.Watch.Checkpointed != nil {
		m.Watch.Checkpointed(applied)
	}
}

// wantsCheckpoint reports whether other processes depend on a checkpoint, although little was applied since the last one.
func (m *Machine) wantsCheckpoint() bool {
	if m.Acceptor == nil {
		return false
	}
	// A change of the voters is settled when the durable checkpoints of a
	// majority of the new voters contain everything that the old voters decided.
	members := m.List.Members()
	settlesChange := members.Changing() && m.List.Applied()+1 >= members.From && m.Acceptor.TrimPoint()+1 < members.From
	return settlesChange || m.copies.WantsCheckpoint(m.List.Applied(), m.TrimPoint())
}

// Rest releases memory that a sleeping server does not need. Values stay until they are in a
// checkpoint (rule 7), so it may request one. It then returns true, and must be called again later.
func (m *Machine) Rest() (requested bool) {
	m.Learner.DropCache()
	m.Frontend.Rest()
	return m.Checkpoints.Rest(m.List.Applied())
}
