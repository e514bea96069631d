package engine

import (
	"io"
	"time"

	"paxos/internal/apply"
)

// Machine is the caller's replicated state machine: it defines what the commands do. Every node
// passes every command to its own Machine, in the same order. So all of them reach the same state
// if Apply is deterministic: its result and the new state must depend only on the previous state
// and the command, never on a clock, randomness, the order of a map, the node, or the program's
// version.
//
// All three methods are called by one goroutine, never concurrently. They do not block consensus,
// elections or other nodes, however long they take. They must not wait for this engine's Propose,
// Settle, Read or Query: these wait for the machine, and would return only when their ctx ends.
type Machine interface {
	// Apply executes a command and returns the result of Propose on the node that proposed it.
	//
	// The command, of up to MaxLargeCommand bytes, is memory of the engine's list. It is valid only
	// during the call and must not be modified: copy what the state or the result keeps. Appending to
	// it is safe, but appending to a part of it, such as command[:n], overwrites the rest.
	//
	// The result is not copied, and its receiver reads it while later commands are applied. So it must
	// not refer to memory that the machine changes or reuses.
	//
	// Invalid commands are the program's responsibility: return an error as the result. A
	// panic ends the process, on all nodes and again after each restart, because the
	// command remains in the list. The only remedy is a program that can execute it.
	Apply(command []byte) (result any)
	// Snapshot writes the entire state, so that a new Machine can Restore it. The size
	// is not limited, because the output goes to the disk in pieces. Commands wait until
	// it returns, unless the machine is a Snapshotter. After an error the engine keeps all
	// commands, and tries again when another SnapshotBytes of commands are applied.
	//
	// Unless the machine is Durable or must begin with an image, a snapshot is also taken of its initial state; see Options.Machine.
	Snapshot(w io.Writer) error
	// Restore replaces the state by one that Snapshot wrote on this or another node.
	// It is called at the start, and when this node was away for so long that the
	// others have only an image in place of what it missed. An error ends the engine.
	Restore(r io.Reader) error
}

// Snapshotter is an optional interface of a Machine. Its snapshots are written to the disk while
// commands are applied, so that a large state does not hold them up. If a Machine implements it,
// the engine calls PrepareSnapshot instead of Machine.Snapshot.
type Snapshotter interface {
	Machine
	// PrepareSnapshot returns a view of the current state, which later calls of Apply do not
	// change: for example a clone of a map whose values are never modified, an immutable tree,
	// or a read transaction of a database. It is called like Apply and should be quick,
	// because commands and Queries wait for it. An error is treated like one of
	// Machine.Snapshot. Commands should not wait for the view: with bbolt, set its InitialMmapSize.
	PrepareSnapshot() (Snapshot, error)
}

// Snapshot is a view of the state of a Snapshotter. There is one at a time: the
// next PrepareSnapshot or Restore is called only after Release has returned.
type Snapshot interface {
	// Persist writes the view in the format that Machine.Restore reads. It is called at most
	// once, in a goroutine of its own, concurrently with Apply and Queries. After an error, the
	// engine keeps all commands, and tries again when another SnapshotBytes of commands are
	// applied. Writes fail with ErrStopped once the engine is being stopped, or a newer image from
	// another node is about to replace the state. Persist must then return, because Stop and
	// Restore wait for it.
	Persist(w io.Writer) error
	// Release is called once, when the view is no longer needed, even if Persist was not called.
	Release()
}

// Checksummer is an optional interface of a Machine. The nodes then compare the states of their machines
// while they run: a node whose state is not the one that a majority has ends with ErrDiverged. (They
// compare their lists of commands in any case.)
type Checksummer interface {
	Machine
	// ReplicaChecksum returns a checksum of the entire state. Equal states must have equal checksums on
	// all nodes, also after a Restore and in all versions of the program that run together. It is
	// called like Apply, after every 1,024th command and when the commands pause, and must be quick:
	// keep the sum up to date in Apply. 0 means that there is none, for example until all nodes are upgraded.
	ReplicaChecksum() uint64
}

// Durable is an optional interface of a Machine that keeps its state on a disk, for example in a
// database. Start continues with that state: it does not restore an image, and applies only the commands
// that the state lacks.
//
// The state may be older than the last command, for example if the machine collects changes in memory. The
// engine then applies the missing commands again, or restores an image. But state and position must
// always match, also after a power failure: bbolt with NoSync does not ensure that.
//
// Restore replaces both: with the position that Snapshot has written, or with 0. If it
// is interrupted, the position must be the old one with the old state, or 0. A machine at
// position 0 is restored again at the start. If damage has left the store without
// an image, the engine ends with ErrMachine, because it cannot empty the machine.
type Durable interface {
	Machine
	// Applied returns the position of the state: what ApplyAt has stored last, or 0 if nothing was
	// applied yet. It is called at the start and after Restore.
	Applied() uint64
	// ApplyAt is called instead of Apply. index is the command's place in the list. Indexes have gaps,
	// for large commands and the engine's own entries, so do not count the commands instead. The
	// machine must store index+1 as its position, in the same transaction as the change. If that
	// fails, it must panic: after a restart, the command is applied again. The rules
	// of Apply for the memory of the command and the result apply.
	ApplyAt(index uint64, command []byte) (result any)
}

// Batcher is an optional interface of a Machine. It receives several commands at once, so that they
// can share a transaction, and with each its index and its time.
//
// A Batcher with a method Applied is durable, as Durable describes, and needs no ApplyAt.
// It stores the last Index of a batch, plus 1, as its position.
type Batcher interface {
	Machine
	// ApplyBatch is called instead of Apply and ApplyAt, with 1 to 1,024 entries in the order of the list. It
	// sets their Results. Each node divides the commands into other batches, so state and results must not
	// depend on that. The rules of Apply hold, and the slice is valid only during the call, too.
	ApplyBatch(entries []Entry)
}

// Entry is a command with its context.
type Entry struct {
	// Index is the command's place in the list. Indexes rise, with gaps.
	Index uint64
	// Time is the same on all nodes, also after a restart, and never goes back. It is the latest time that
	// a node's clock showed when it proposed this command or an earlier one, or up to 0.1 s less. So a
	// clock that is ahead stops it until the others have caught up. Its location is UTC.
	//
	// A command of Propose or BeginContext always has a time. Begin does not wait: right after a node's first start, its
	// command may get the previous one's time, or the zero Time. A command that an earlier release has proposed may have
	// the zero Time too, also when it is replayed. So check IsZero before you compute a deadline.
	Time time.Time
	// Command is as in Machine.Apply.
	Command []byte
	// Result is set by ApplyBatch. Propose returns it.
	Result any
}

func resolve(m Machine) apply.Machine { return apply.Resolve[Snapshot, Entry](m) }
