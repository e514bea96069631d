package engine

import (
	"context"
	"errors"
	"fmt"

	"paxos/internal/core/large"
	"paxos/internal/core/section"
	"paxos/internal/node"
	"paxos/list"
	"paxos/protocol"
)

// List gives access to the replicated list of commands itself. Programs with a Machine do not need
// it. Without a machine, the list is the state; the list servers serve it over HTTP.
type List struct{ *Engine }

// Types of the methods of List.
type (
	// Placed is the position of a command in the list.
	Placed = node.Placed
	// View is the list at one point in time.
	View = list.View
	// Nonce identifies a session before it is open. It must be random.
	Nonce = protocol.Nonce
	// SessionID identifies an open session.
	SessionID = protocol.SessionID
	// Seq is the number of a command in its session, from 1.
	Seq = protocol.Seq
	// Atomic describes an atomic append. Its fields are:
	//
	//	Session, First  as for AppendIn; 0: the payloads have no session
	//	IfLength        if not nil, the number of values that the list must have when the payloads are applied
	Atomic = node.Atomic
	// ConditionError is returned if the list did not have the length in Atomic.IfLength.
	// Nothing was appended, but the payloads have used up their numbers in the session.
	ConditionError = node.ConditionError
)

// Causes of errors that only the methods of List return.
var (
	ErrUnsupported = node.ErrUnsupported // a first trim or atomic append, while another member has a Machine or has never run
	ErrBeyondEnd   = node.ErrBeyondEnd   // a trim before an index that the list has not reached
	ErrExpired     = node.ErrExpired     // the session is unknown, or has expired
	ErrOutOfTurn   = node.ErrOutOfTurn   // the commands do not follow on those of their session
	ErrForgotten   = node.ErrForgotten   // the command was applied so long ago that its place is no longer known
)

// List returns the list of commands.
func (e *Engine) List() List { return List{e} }

// Append appends payloads in their order, each once; others may come in between. It
// returns their positions once this node's list contains them. Errors are those of
// Propose. The caller may reuse the payloads when it returns, whatever the outcome.
func (l List) Append(ctx context.Context, payloads [][]byte) ([]Placed, error) {
	if err := l.readyToChange(ctx); err != nil {
		return nil, err
	}
	placed, err := l.node.Append(ctx, payloads)
	return placed, tagged(err)
}

// StoreValue stores the data of a value of up to MaxLargeCommand bytes, and returns a short
// payload that stands for it. The value is in the list once that is appended. It is for the list
// servers, which read such payloads, and only for clusters without a Machine. Errors are ErrNotDone.
// Append each reference only once: a backup erases the data of a trimmed value.
func (l List) StoreValue(ctx context.Context, value []byte) (reference []byte, err error) {
	if err := l.readyToChange(ctx); err != nil {
		return nil, err
	}
	if l.reader != nil || len(value) == 0 || len(value) > MaxLargeCommand {
		return nil, notStored(ctx, fmt.Errorf("%w: a value of %d bytes: want 1 to %d, and a node without a Machine", ErrTooLong, len(value), MaxLargeCommand))
	}
	entries, err := l.storeData(ctx, valueData, value)
	if err != nil {
		return nil, notStored(ctx, err)
	}
	return large.Reference(value, entries), nil
}

// OpenSession opens the session of a nonce, or finds it if it is already open; see AppendIn.
func (l List) OpenSession(ctx context.Context, nonce Nonce) (SessionID, error) {
	if err := l.readyToChange(ctx); err != nil {
		return 0, err
	}
	session, err := l.node.OpenSession(ctx, nonce)
	return session, tagged(err)
}

// AppendIn appends payloads as the commands first, first+1, ... of a
// session. Repeating the call, on this or another node, is always safe:
// for commands that were already applied, it returns their positions.
// It returns ErrConflict if a number was used for another payload that the list still has.
func (l List) AppendIn(ctx context.Context, s SessionID, first Seq, payloads [][]byte) ([]Placed, error) {
	if err := l.readyToChange(ctx); err != nil {
		return nil, err
	}
	placed, err := l.node.AppendIn(ctx, s, first, payloads)
	return placed, tagged(err)
}

// AppendAtomic appends payloads at consecutive indexes, or none of them.
// It is only for clusters without a Machine.
func (l List) AppendAtomic(ctx context.Context, a Atomic, payloads [][]byte) ([]Placed, error) {
	if err := l.readyToChange(ctx); err != nil {
		return nil, err
	}
	placed, err := l.node.AppendAtomic(ctx, a, payloads)
	return placed, tagged(err)
}

// LastApplied returns the number of a session's last command that this node has applied, or 0.
func (l List) LastApplied(ctx context.Context, s SessionID) (Seq, error) {
	if err := l.ready(ctx); err != nil {
		return 0, err
	}
	return l.node.LastApplied(ctx, s)
}

// Trim drops the values below an index from all nodes, and returns the index of the first retained value. It is
// only for clusters without a Machine. It works while appends return ErrFull, and repeating it has no effect. It returns
// ErrBeyondEnd if the list is shorter, and ErrUnsupported for a first trim while a member has a Machine or has never run.
func (l List) Trim(ctx context.Context, before uint64) (first uint64, err error) {
	if err := l.readyToChange(ctx); err != nil {
		return 0, err
	}
	if l.reader != nil {
		return 0, tagged(errTrimWithMachine)
	}
	first, err = l.node.Trim(ctx, before)
	return first, tagged(err)
}

// SetRetention replaces the policy by which the list is trimmed; View().Front() returns it.
// The zero policy keeps everything from then on. The conditions are those of Trim.
func (l List) SetRetention(ctx context.Context, policy protocol.Retention) error {
	if err := l.readyToChange(ctx); err != nil {
		return err
	}
	if l.reader != nil {
		return tagged(errTrimWithMachine)
	}
	return tagged(l.node.SetRetention(ctx, policy))
}

var errTrimWithMachine = errors.New("a Machine needs its commands; implement Snapshotter to bound its list")

// Barrier returns when View contains everything that any node
// acknowledged before the call. It writes nothing to the log.
func (l List) Barrier(ctx context.Context) error {
	if err := l.ready(ctx); err != nil {
		return err
	}
	return l.node.Barrier(ctx)
}

// View returns the list as last applied by this node.
func (l List) View() View {
	if !l.hasJoined() {
		return View{}
	}
	return l.node.View()
}

// Applied returns the instance that View represents, or a later one.
func (l List) Applied() Instance {
	if !l.hasJoined() {
		return 0
	}
	return l.node.Applied()
}

// Snapshot returns the head of the list and the View at
// the same point in time. A backup consists of these.
func (l List) Snapshot(ctx context.Context) (head []byte, view View, err error) {
	if err := l.ready(ctx); err != nil {
		return nil, view, err
	}
	return l.node.Snapshot(ctx)
}

// Chunk returns the encoded chunk n, which must be one that a View
// no longer contains. It returns nil if an image covers the chunk, or if it was trimmed.
func (l List) Chunk(n uint64) ([]byte, error) {
	if !l.hasJoined() {
		return nil, errNotJoined
	}
	return l.node.Chunk(n)
}

// Sections lets a View that reads from the List load only the parts of a chunk that it needs.
// Programs name its types as storage.SectionPlace and storage.Section.
func (l List) Sections(at section.Place, use func(section.Section) bool) bool {
	return l.hasJoined() && l.node.Sections(at, use)
}

// Changed returns a channel that is closed when the list has changed since the call.
func (l List) Changed() <-chan struct{} {
	if !l.hasJoined() {
		return l.joined
	}
	return l.node.Changed()
}

// Hold keeps the chunks of all later Views readable, even if the list is trimmed, until release is called.
func (l List) Hold() (release func()) {
	if !l.hasJoined() {
		return func() {}
	}
	return l.node.HoldImage().Release
}
