package apply

import (
	"io"
	"time"
)

// Machine is the caller's state machine, with its optional interfaces resolved. Package engine
// documents what each function must do.
type Machine struct {
	Apply    func(index uint64, command []byte) (result any)
	Snapshot func(io.Writer) error
	Restore  func(io.Reader) error

	Prepare  func() (Snapshot, error) // nil: snapshots hold up the commands
	Checksum func() uint64            // nil: states are not compared
	// Batch, if not nil, is called instead of Apply, and sets the results.
	Batch   func([]Entry)
	Applied func() uint64 // nil: the machine is not durable, and starts empty
}

// Entry is a command in a batch; see engine.Entry.
type Entry = struct {
	Index   uint64
	Time    time.Time
	Command []byte
	Result  any
}

// Snapshot is a view of a machine's state that later commands do not change.
type Snapshot interface {
	Persist(io.Writer) error
	Release()
}

// Basic has the methods that each state machine has; see engine.Machine.
type Basic interface {
	Apply(command []byte) any
	Snapshot(io.Writer) error
	Restore(io.Reader) error
}

// Resolve finds the optional interfaces of a machine. Their methods have
// the types engine.Snapshot and engine.Entry, which callers pass as S and E.
func Resolve[S Snapshot, E ~Entry](m Basic) Machine {
	resolved := Machine{
		Apply:    func(_ uint64, command []byte) any { return m.Apply(command) },
		Snapshot: func(w io.Writer) error { return m.Snapshot(w) },
		Restore:  func(r io.Reader) error { return m.Restore(r) },
	}
	if s, ok := m.(interface{ PrepareSnapshot() (S, error) }); ok {
		resolved.Prepare = func() (Snapshot, error) { return s.PrepareSnapshot() }
	}
	if c, ok := m.(interface{ ReplicaChecksum() uint64 }); ok {
		resolved.Checksum = c.ReplicaChecksum
	}
	d, hasPosition := m.(interface{ Applied() uint64 })
	if at, ok := m.(interface{ ApplyAt(uint64, []byte) any }); ok && hasPosition {
		resolved.Apply = at.ApplyAt
		resolved.Applied = d.Applied
	}
	if b, ok := m.(interface{ ApplyBatch([]E) }); ok {
		resolved.Batch = func(batch []Entry) {
			entries := make([]E, len(batch)) // a copy, so that the machine can change only the results
			for i, e := range batch {
				entries[i] = E(e)
			}
			b.ApplyBatch(entries)
			for i := range batch {
				batch[i].Result = Entry(entries[i]).Result
			}
		}
		if hasPosition {
			resolved.Applied = d.Applied
		}
	}
	return resolved
}
