package node

import (
	"slices"
	"time"

	"paxos/acceptor"
	"paxos/internal/core/fetch"
	"paxos/learner"
	"paxos/list"
	"paxos/node/internal/catchup"
	"paxos/node/internal/cores"
	"paxos/node/internal/machine"
	"paxos/proposer"
	"paxos/protocol"
	"paxos/storage"
)

// Parts are the components of a Machine. Learner, Fetcher and List are always set.
//
// Deprecated: use OpenProcess, which assembles a whole process.
type Parts struct {
	Acceptor *acceptor.Acceptor
	Proposer *proposer.Proposer
	Learner  *learner.Learner
	Fetcher  *fetch.Fetcher
	List     *list.State

	SessionsOnly bool              // the list keeps no entries
	Images       bool              // see Options.Images
	Seeds        []protocol.NodeID // see Options.Seeds

	Round uint64                  // restored from the store
	Pins  *protocol.StoreBindings // shared by all cores
}

// Machine is the deterministic half of a process, without its store. It is not safe for concurrent use.
//
// Deprecated: use OpenProcess, which is deterministic too, and includes the store.
type Machine struct {
	Parts
	inner *machine.Machine
}

// NewMachine returns a machine that consists of the given parts.
//
// Deprecated: use OpenProcess.
func NewMachine(self protocol.Sender, p Parts) *Machine {
	return &Machine{Parts: p, inner: machine.New(machine.Parts{
		Set: cores.Set{
			Self: self, Acceptor: p.Acceptor, Proposer: p.Proposer, Learner: p.Learner, List: p.List, Pins: p.Pins,
			SessionsOnly: p.SessionsOnly, Seeds: p.Seeds,
		},
		Fetcher: p.Fetcher, Images: p.Images, Round: p.Round,
	})}
}

// FetchRequest is a request from a peer that is answered from the store.
//
// Deprecated: use OpenProcess, which answers all requests.
type FetchRequest = machine.FetchRequest

// Frozen is a view of a Machine's state for a checkpoint.
//
// Deprecated: use OpenProcess, which writes the checkpoints.
type Frozen struct {
	Checkpoint storage.Checkpoint // complete except for its chunks
	Closed     []list.Chunk       // always empty
	inner      machine.Frozen
}

func (m *Machine) wrap(f *machine.Frozen) *Frozen {
	if f == nil {
		return nil
	}
	if m.Acceptor != nil { // the caller may have a store that does not keep the votes by itself
		f.Checkpoint.Votes = m.Acceptor.VotesAbove(f.Checkpoint.Applied)
	}
	return &Frozen{Checkpoint: f.Checkpoint, inner: *f}
}

func (f *Frozen) unwrap() *machine.Frozen {
	f.inner.Checkpoint = f.Checkpoint
	return &f.inner
}

// Freeze returns a view of the current state. covers is the end of the durable part of the log.
func (m *Machine) Freeze(covers storage.Position) *Frozen { return m.wrap(m.inner.Freeze(covers)) }

// Checkpointed must be called when f is durable.
func (m *Machine) Checkpointed(f *Frozen) { m.inner.Checkpointed(f.unwrap()) }

// TakeInstall returns the checkpoint that installs a fetched head, or nil until all of its chunks have been taken.
func (m *Machine) TakeInstall(now protocol.Time, covers storage.Position) *Frozen {
	return m.wrap(m.inner.TakeInstall(now, covers))
}

// Installed must be called when f, returned by TakeInstall, is durable.
func (m *Machine) Installed(now protocol.Time, f *Frozen) error {
	return m.inner.Installed(now, f.unwrap())
}

// Settle ends a batch of events.
func (m *Machine) Settle(now protocol.Time) {
	m.inner.Settle(now)
	m.Round = m.inner.Round
}

// Step passes a message to every part that it concerns.
func (m *Machine) Step(now protocol.Time, from protocol.Sender, msg protocol.Message) {
	m.inner.Step(now, from, msg)
}

// Disconnected reports that the connection from a peer has ended.
func (m *Machine) Disconnected(now protocol.Time, id protocol.NodeID) { m.inner.Disconnected(now, id) }

// Resumed reports that this process was suspended for d until now.
func (m *Machine) Resumed(now protocol.Time, d time.Duration) { m.inner.Resumed(now, d) }

// Tick handles everything that is due at now.
func (m *Machine) Tick(now protocol.Time) { m.inner.Tick(now) }

// Deadline returns when Tick is next needed, if ever.
func (m *Machine) Deadline() (protocol.Time, bool) { return m.inner.Deadline() }

// Output returns the output since the last ResetOutput.
func (m *Machine) Output() *protocol.Output { return m.inner.Output() }

// TakeSends removes and returns the messages to one group that need not wait for the disk.
func (m *Machine) TakeSends(to protocol.Group) []protocol.Send { return m.inner.TakeSends(to) }

// ResetOutput starts a new turn. The caller must have taken the messages that wait for the disk.
func (m *Machine) ResetOutput() { m.inner.ResetOutput() }

// LeaderDecided returns the highest instance that a leader has reported as decided, and whether one was heard.
func (m *Machine) LeaderDecided() (decided protocol.Instance, heard bool) {
	return m.inner.LeaderDecided()
}

// TakeMembers returns the members, and whether they have changed since the last call.
func (m *Machine) TakeMembers() (members list.Members, changed bool) { return m.inner.TakeMembers() }

// Pending returns the bytes of values applied since the last freeze.
func (m *Machine) Pending() uint64 { return m.inner.Checkpoints.Pending() }

// Logged returns the bytes of records logged since the last freeze.
func (m *Machine) Logged() uint64 { return m.inner.Checkpoints.Logged() }

// TakeChunks removes and returns the fetched chunks and pieces of an image.
func (m *Machine) TakeChunks() (chunks []storage.Chunk, pieces []storage.Piece) {
	return catchup.Parts(m.inner.Fetcher.TakeChunks())
}

// Transfer returns the number of the latest checkpoint transfer.
func (m *Machine) Transfer() uint64 { return m.inner.CatchUp.Transfer() }

// RejectTransfer must be called when the data fetched by a transfer is unusable.
func (m *Machine) RejectTransfer(now protocol.Time, transfer uint64) {
	m.inner.CatchUp.RejectTransfer(now, transfer)
}

// TakeRejected returns, once, why this process cannot use a fetched checkpoint.
func (m *Machine) TakeRejected() error { return m.inner.CatchUp.TakeRejected() }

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
	return slices.DeleteFunc(m.inner.TakeRequests(), func(r FetchRequest) bool { return r.Fetch == nil })
}
