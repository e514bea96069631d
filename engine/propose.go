package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"paxos/internal/node"
)

// Propose applies a command, once, on the machines of all nodes, and returns the
// result of this node's machine. When it returns without an error, the command is
// durable on a majority, and every Read that starts later sees it.
//
// Each error is ErrNotDone or ErrUnknown. If ctx ends first, it is ErrNotDone if the
// command is still queued in this node, and ErrUnknown otherwise, even if no other
// node was reached yet, because this one continues to try; see Settle. The error also wraps the
// cause: ctx's error, ErrBusy, ErrFull, ErrTooLong, ErrStopped or ErrRemoved. Propose
// itself retransmits what the network loses, and waits for a leader. The caller may
// reuse the command's bytes when it returns, whatever the outcome.
//
// Without a machine, the result is the command's index in the list, a uint64.
func (e *Engine) Propose(ctx context.Context, command []byte) (any, error) {
	if ctx.Err() != nil { // once the command is begun, its outcome may be unknown
		return nil, outcomeError{ErrNotDone, context.Cause(ctx)}
	}
	if len(command) > MaxCommand { // it travels in parts, for which Begin cannot wait
		pending, err := e.BeginContext(ctx, command)
		if err != nil {
			return nil, err
		}
		return pending.Wait(ctx)
	}
	if err := e.admit(ctx); err != nil {
		return nil, err
	}
	return e.Begin(command).Wait(ctx)
}

// admit waits until this node can begin commands. Its error is ErrNotDone.
func (e *Engine) admit(ctx context.Context) error {
	err := e.ready(ctx)
	if err == nil {
		err = e.awaitClock(ctx)
	}
	if err != nil {
		return outcomeError{ErrNotDone, e.explain(err)}
	}
	return nil
}

// Pending is a command in flight, started by Begin.
type Pending struct {
	engine  *Engine
	pending node.Pending
	err     error // why it was not started
}

// Begin is the first half of Propose, and Wait the second, so one goroutine can have
// many commands in flight. Those that are applied are applied in the order in which
// it started them. The caller may reuse the command's bytes when Begin returns.
//
// Begin does not wait: if too many commands are pending, Wait returns ErrBusy, and later commands
// may be applied nevertheless. BeginContext avoids that. Commands of more than MaxCommand bytes need
// BeginContext or Propose, whatever Options.CommandBytes is.
func (e *Engine) Begin(command []byte) Pending {
	if !e.hasJoined() {
		return Pending{err: outcome(errNotJoined)}
	}
	// The log does not wait for the machine, so the proposals that wait for results need a limit of their own (rule 8).
	if machineLags := e.reader != nil && e.reader.Busy(); machineLags {
		return Pending{err: fmt.Errorf("%w: the state machine does not keep up: %w", ErrNotDone, ErrBusy)}
	}
	if err := e.noteTime(); err != nil { // first, because a command has the time of the last note before it
		return Pending{err: err}
	}
	return Pending{engine: e, pending: e.node.Begin(command)}
}

// BeginContext is Begin for callers whose commands depend on their order. If too many commands are
// pending, it waits, at most until ctx ends. If it returns an error, which is ErrNotDone, the command
// was not started. A command that was started is not refused, unless the engine ends, so later commands
// of the same goroutine do not overtake it. ctx does not apply to Wait.
//
// The exception is a command whose Wait returns ErrUnknown: it may be left out while later ones are applied,
// for example if this node is cut off while another one calls Settle. If such a gap does
// harm, number the commands, and let the machine reject one whose predecessor is missing.
//
// For a command of more than MaxCommand bytes, it returns when most of its data is on the disks of a
// majority. If too many other commands are applied meanwhile, Wait returns ErrNotDone with ErrBusy.
func (e *Engine) BeginContext(ctx context.Context, command []byte) (Pending, error) {
	if len(command) > e.options.CommandBytes {
		return Pending{}, outcomeError{ErrNotDone, fmt.Errorf("%w: %d bytes, the limit is %d", ErrTooLong, len(command), e.options.CommandBytes)}
	}
	if err := e.admit(ctx); err != nil {
		return Pending{}, err
	}
	if len(command) > MaxCommand {
		return e.beginLarge(ctx, command)
	}
	if err := e.noteTime(); err != nil {
		return Pending{}, err
	}
	pending, err := e.node.BeginContext(ctx, command)
	if err != nil {
		return Pending{}, outcomeError{ErrNotDone, e.explain(err)}
	}
	return Pending{engine: e, pending: pending}, nil
}

// Wait returns what Propose would. It may be called once for each
// Begin or BeginContext, or not at all. A second call panics, even on a copy.
func (p Pending) Wait(ctx context.Context) (any, error) {
	if p.err != nil {
		return nil, p.err
	}
	result, err := p.pending.Wait(ctx)
	return result, outcome(p.engine.explain(err))
}

// Settle waits until each earlier command of this node is applied to its machine, or will never be applied on any
// node. So after ErrUnknown and a successful Settle, the machine shows the command's outcome, and a command
// that it lacks can be proposed again. Settle includes a Read. The node needs a Machine.
//
// A command is earlier if its Propose, ProposeInTerm, SetMetadata, Begin or BeginContext has returned before the
// call, or if this node began it before its last start. Commands of other nodes and changes of the
// members are not covered. Only the first call after a start may write to the log. It may also end
// sessions of List.OpenSession.
//
// After an error, the outcomes are still unknown. The errors are those of Read, and ErrFull. Call it again after
// a timeout, ErrBusy or ErrFull. Any other error, such as ErrRemoved or ErrStopped, is final for this Engine.
func (e *Engine) Settle(ctx context.Context) error {
	if err := e.settle(ctx); err != nil {
		return fmt.Errorf("settle: %w", withoutOutcome{err})
	}
	return nil
}

func (e *Engine) settle(ctx context.Context) error {
	if err := e.ready(ctx); err != nil {
		return err
	}
	if e.options.Witness {
		return ErrWitness
	}
	if e.reader == nil { // the sessions of a List's clients must not be evicted
		return errNoMachine
	}
	if err := e.node.Settle(ctx); err != nil {
		return e.explain(err)
	}
	return e.Read(ctx)
}

// Read is the first half of Query, which most programs should use instead. It is for machines that can
// be read while Apply runs, because they have a lock or a database of their own.
//
// It returns when this node's machine has applied every command that any node acknowledged
// before the call. What is then read from the machine is linearizable. Read writes nothing to
// the log. It takes one round of messages, which all waiting reads share, and depends on
// neither clocks nor leases.
//
// The error is ctx's, or ErrBusy, ErrStopped, ErrRemoved or ErrMachine. Without a machine, Read is List.Barrier.
func (e *Engine) Read(ctx context.Context) error {
	if err := e.ready(ctx); err != nil {
		return fmt.Errorf("read: %w", err)
	}
	if err := e.node.Barrier(ctx); err != nil {
		return e.readError(err)
	}
	if e.reader == nil {
		return nil
	}
	if err := e.reader.AwaitCheck(ctx); err != nil {
		return err
	}
	return e.reader.Wait(ctx, e.node, e.node.View().Length())
}

// readError removes the outcome from an error, because a read has none.
func (e *Engine) readError(err error) error {
	if isContextError(err) {
		return fmt.Errorf("read: %s: %w", cmp.Or(e.missingData(), "no answer from a majority in time"), withoutOutcome{err})
	}
	return fmt.Errorf("read: %w", withoutOutcome{err})
}

func isContextError(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// missingData is discovery.Tracker.MissingData for the present state.
func (e *Engine) missingData() string { return e.members.MissingData(e.memberList.get(), e.Leader()) }

// explain adds missingData to the error of a call whose context has ended.
func (e *Engine) explain(err error) error {
	if !isContextError(err) || !e.hasJoined() {
		return err
	}
	if reason := e.missingData(); reason != "" {
		return fmt.Errorf("%w: %s", err, reason)
	}
	return err
}

// withoutOutcome hides ErrUnknown and ErrNotDone in an error.
type withoutOutcome struct{ error }

func (w withoutOutcome) Is(target error) bool {
	return target != ErrUnknown && target != ErrNotDone && errors.Is(w.error, target)
}

// Query is the recommended way to read the machine. It waits until the machine has every command that
// any node acknowledged before the call, and then calls look, so the read is linearizable. look runs in
// the caller's goroutine while no command is applied, possibly concurrently with others and with
// Snapshot. So it must not modify anything, should be short, and must not wait for Propose, Read
// or Query, because these wait for it. If there is an error, look was not called. In addition to
// the errors of Read, it is ErrMachine, or the disk's error, if the machine could not be restored.
func (e *Engine) Query(ctx context.Context, look func()) error {
	if err := e.Read(ctx); err != nil {
		return err
	}
	if err := e.look(ctx, look); err != nil {
		return fmt.Errorf("read: %w", err)
	}
	return nil
}

// Look is Query for reads that may be stale. It shows the current state of this node's machine, without waiting for
// other nodes, even if there is no majority. The state may be old, but it never goes back while the
// node runs. After a clean Stop, it has everything that the node had applied before. After a crash,
// the newest commands (those since the last checkpoint, Options.CheckpointBytes) may be missing until a
// majority is available: the disk has them, but does not show that they were decided.
//
// Look waits while the machine applies a command, or restores an image. look is not called if the
// machine could not be restored, which ends the engine.
func (e *Engine) Look(look func()) { _ = e.look(context.Background(), look) }

// LookContext is Look with a limit for the wait. If there is an error, look was not called: it is that
// of ctx, ErrBusy, or the reason why the machine could not be restored.
func (e *Engine) LookContext(ctx context.Context, look func()) error {
	if err := e.look(ctx, look); err != nil {
		return fmt.Errorf("look: %w", err)
	}
	return nil
}

func (e *Engine) look(ctx context.Context, look func()) error {
	if e.lookBeforeJoin(look) {
		return nil
	}
	if e.reader == nil {
		look()
		return nil
	}
	return e.reader.Look(ctx, look)
}
