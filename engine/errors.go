package engine

import (
	"errors"

	"paxos/acceptor"
	"paxos/internal/apply"
	"paxos/internal/core/large"
	"paxos/internal/discovery"
	"paxos/internal/folder/datadir"
	"paxos/internal/node"
	"paxos/protocol"
	"paxos/storage"
)

const (
	// MaxCommand is the maximum size of a command, in bytes, unless Options.CommandBytes is set.
	// Longer ones are refused with ErrTooLong.
	MaxCommand = protocol.MaxPayload
	// MaxLargeCommand is the maximum of Options.CommandBytes.
	MaxLargeCommand = large.MaxCommand
)

// The outcome of a failed call that changes the cluster: Propose, the calls of List that write, changes
// of the members, and Transfer. Each such error is exactly one of these two (errors.Is).
var (
	// ErrNotDone is returned when the command was not
	// applied and never will be. It can be proposed again.
	ErrNotDone = errors.New("not done")
	// ErrUnknown is returned when this node does not know the outcome: the command
	// was applied, may still be, or never will be. Proposing it again may apply it
	// twice, even if a Query has not found it. Call Engine.Settle before that Query, or make
	// commands idempotent.
	ErrUnknown = node.ErrUnknown
)

// The cause of an error, in addition to the outcome.
var (
	ErrBusy     = node.ErrBusy     // too many requests are pending: try again later
	ErrFull     = node.ErrFull     // this node, or a majority, is below its reserve; see Options.ReserveBytes
	ErrFullHere = node.ErrFullHere // the ErrFull of a call that only this node cannot complete: use another one
	ErrStopped  = node.ErrStopped  // the engine is stopping, or has failed
	ErrTooLong  = node.ErrTooLong  // longer than MaxCommand or Options.CommandBytes
	ErrConflict = node.ErrConflict // this change of the members is not possible, or not now; see also List.AppendIn
	ErrRemoved  = node.ErrRemoved  // this node is no longer a member
	ErrWitness  = node.ErrWitness  // this node is a witness, and answers no requests

	ErrNotLeader = apply.ErrNotLeader // this node does not lead, or no longer in that term
)

var (
	// ErrNotMember is returned when a node cannot determine its identity: it is not among its
	// Peers, or the cluster that it joins does not know it. Errors about invalid Options match it, too.
	ErrNotMember = discovery.ErrNotMember
	// ErrUnreachable is returned, with ErrNotMember, when a joining node gets no
	// answer from a majority of the cluster. The same start may succeed later.
	ErrUnreachable = discovery.ErrUnreachable
	// ErrMachine is returned when the machine's Restore has failed, when the state of a Durable machine
	// does not belong to this cluster or cannot be replaced, when the methods of Durable have the wrong
	// types, when a machine of an earlier Start cannot be reset, or when a method calls runtime.Goexit. It ends the engine.
	ErrMachine = apply.ErrMachine
	// ErrDiverged ends an engine whose list of commands, or whose machine's state (see
	// Checksummer), is not the one that a majority of the nodes has. Replace the node: Start
	// returns the same error for its store.
	ErrDiverged = node.ErrDiverged
)

// Errors of Start about the store in Options.Dir, and of Err if the store ended the engine.
var (
	// ErrNoStore is returned when Dir contains no store: name the right folder.
	// Options.Init and Join create one.
	ErrNoStore = storage.ErrNotFormatted
	// ErrWrongStore is returned when the store belongs to another node,
	// cluster or address, or to a later version of the program.
	ErrWrongStore = storage.ErrForeign
	// ErrNotVoting is returned when the other nodes know this node by another store,
	// because the folder was wiped, copied or swapped. Its votes do not count.
	ErrNotVoting = acceptor.ErrStoreMismatch
	// ErrLocked is returned when another process, or another engine, uses the store.
	ErrLocked = storage.ErrLocked
	// ErrDamaged is returned when the data on the disk is not what was written.
	ErrDamaged = storage.ErrCorrupt
	// ErrDiskFull is returned when a write failed because the disk, or a quota, is full.
	ErrDiskFull = storage.ErrDiskFull
)

// logFailure logs the first error that ends the engine, because the program may not watch Done.
func (e *Engine) logFailure(err error) {
	if err != nil {
		e.failed.Store(true)
		e.logged.Do(func() { e.options.Log.Named(e.Name()).Error("stopping", "error", e.options.rewordEnd(err)) })
	}
}

// reword fits the remedy in an error of the store to this node.
func (o *Options) reword(err error) error {
	return datadir.ReaderOf(protocol.RoleServer, o.Machine != nil).Err(err)
}

// rewordEnd is reword for the error that has ended a running engine.
func (o *Options) rewordEnd(err error) error {
	if o.AutoRebuild && needsRebuild(err) {
		err = datadir.Restarting.Err(err)
	}
	return o.reword(err)
}

// outcome adds the outcome of a command to its error.
func outcome(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, node.ErrUnknown), errors.Is(err, node.ErrExpired), errors.Is(err, node.ErrForgotten):
		return outcomeError{ErrUnknown, err}
	}
	return outcomeError{ErrNotDone, err}
}

// tagged is outcome without a change of the text, which list servers pass on to their clients.
func tagged(err error) error {
	if err == nil {
		return nil
	}
	return taggedError{outcome(err).(outcomeError)}
}

// taggedUnknown is tagged for a call that may have had an effect, whatever its error is.
func taggedUnknown(err error) error {
	if err == nil || errors.Is(err, ErrConflict) { // a refusal is certain
		return tagged(err)
	}
	return taggedError{outcomeError{ErrUnknown, err}}
}

type taggedError struct{ outcomeError }

func (e taggedError) Error() string { return e.cause.Error() }

// outcomeError is exactly one of ErrNotDone and ErrUnknown, whatever its cause is. The cause can be
// the error of another command: errgroup makes that the cause of the context.
type outcomeError struct{ outcome, cause error }

func (e outcomeError) Error() string {
	if errors.Is(e.cause, e.outcome) { // it begins with the outcome
		return e.cause.Error()
	}
	return e.outcome.Error() + ": " + e.cause.Error()
}

func (e outcomeError) Is(target error) bool {
	if target == ErrNotDone || target == ErrUnknown {
		return target == e.outcome
	}
	return errors.Is(e.cause, target)
}

func (e outcomeError) As(target any) bool { return errors.As(e.cause, target) }

// optionsError is returned for invalid Options. Programs recognize it as ErrNotMember.
type optionsError struct{ cause error }

func (e optionsError) Error() string   { return "invalid options: " + e.cause.Error() }
func (e optionsError) Unwrap() []error { return []error{ErrNotMember, e.cause} }
