package engine

import (
	"context"
	"fmt"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"paxos/internal/core/notes"
	"paxos/internal/sys/system"
)

// A term is the part of the list from one claim to the next (package notes). Only the list decides
// whether a fenced command is applied. What a node believes about its leadership merely keeps it
// from claiming in vain: a late claim of a deposed leader ends its successor's term, and nothing else.

// terms is what a node knows of its own term.
type terms struct {
	changes  atomic.Uint64           // of the leader, since the start
	own      atomic.Pointer[claimed] // nil: it has never claimed
	claiming *semaphore.Weighted
}

// claimed is a term of this node.
type claimed struct {
	term    uint64
	changes uint64 // terms.changes when it was claimed
}

// Term returns the number of this node's leadership, for work that only the leader does. When it
// returns, the machine has applied all commands of earlier terms. Each term has one node and a higher
// number than all before it, so other systems can use the number as a fencing token. The numbers
// of a cluster that was restored from a backup continue from the backup, so they may have been used.
//
// The first call in a leadership begins a term, and further ones return it without a message. A term
// ends with the node's leadership, and rarely without. So after an error, of Term or with ErrNotLeader,
// call Term again for as long as the node leads: WatchLeader has nothing new to report.
//
// Errors are ErrNotDone, with ErrNotLeader or the causes of Propose. The node needs a Machine.
func (e *Engine) Term(ctx context.Context) (uint64, error) {
	term, err := e.claim(ctx)
	if err != nil {
		return 0, notStored(ctx, err)
	}
	return term, nil
}

func (e *Engine) claim(ctx context.Context) (uint64, error) {
	if err := e.ready(ctx); err != nil {
		return 0, err
	}
	if err := e.terms.claiming.Acquire(ctx, 1); err != nil {
		return 0, err
	}
	defer e.terms.claiming.Release(1)
	if e.life.Err() != nil { // a node that stops hands over, and no longer hears of the next term
		return 0, ErrStopped
	}
	if term := e.ownTerm(); term != 0 {
		return term, nil
	}
	changes := e.terms.changes.Load()
	leads := func() bool { return e.Leader().Leads && e.terms.changes.Load() == changes }
	if !leads() {
		return 0, ErrNotLeader
	}
	// A leader that is cut off stops at the barrier, so its claim does not reach its successor.
	if err := e.node.Barrier(ctx); err != nil {
		return 0, err
	}
	if err := e.allowNotes(ctx); err != nil {
		return 0, err
	}
	if !leads() {
		return 0, ErrNotLeader
	}
	result, err := e.proposeNote(ctx, notes.Claim())
	if err != nil {
		return 0, err
	}
	e.terms.own.Store(&claimed{term: result.(uint64), changes: changes})
	if term := e.ownTerm(); term != 0 {
		return term, nil
	}
	return 0, ErrNotLeader
}

// ownTerm returns this node's term, or 0 if it has none or knows that it has ended.
func (e *Engine) ownTerm() uint64 {
	own := e.terms.own.Load()
	if own == nil || own.changes != e.terms.changes.Load() || own.term != e.notes.Load().Term {
		return 0
	}
	return own.term
}

// ProposeInTerm is Propose for a command that is applied only in a term that Term has returned on this
// node. Once a later term has begun, no node applies it, and the error is ErrNotDone with ErrNotLeader.
// A new leader begins its term unasked, soon after its election.
//
// The command has at most MaxCommand-9 bytes, whatever Options.CommandBytes is.
func (e *Engine) ProposeInTerm(ctx context.Context, term uint64, command []byte) (any, error) {
	if len(command) > notes.MaxFenced {
		return nil, outcome(fmt.Errorf("%w: %d bytes, the limit is %d", ErrTooLong, len(command), notes.MaxFenced))
	}
	if term == 0 || term != e.ownTerm() {
		return nil, outcome(ErrNotLeader)
	}
	if err := e.noteTime(); err != nil {
		return nil, err
	}
	return e.proposeNote(ctx, notes.Fenced(term, command))
}

// onLeader is called by the node's loop when the leader has changed.
func (e *Engine) onLeader(leader Leader) {
	changes := e.terms.changes.Add(1)
	e.leaders.set(leader)
	if leader.Leads && e.options.Machine != nil {
		go e.endEarlierTerm(e.life, changes)
	}
}

// endEarlierTerm claims a term for a new leader, if the cluster uses terms. It tries until the leader changes again.
func (e *Engine) endEarlierTerm(ctx context.Context, changes uint64) {
	for e.terms.changes.Load() == changes {
		err := e.Read(ctx) // the node may not have applied the earlier term yet
		if err == nil && e.notes.Load().Term != 0 {
			_, err = e.claim(ctx)
		}
		if err == nil {
			return
		}
		if system.Sleep(ctx, e.options.Timing.ElectionMin) != nil {
			return
		}
	}
}

// allowNotes returns when the list may have notes (package notes, invariant 5).
func (e *Engine) allowNotes(ctx context.Context) error {
	if e.reader == nil {
		return errNoMachine
	}
	return e.node.EnableNotes(ctx)
}

// proposeNote is Propose for a note.
func (e *Engine) proposeNote(ctx context.Context, note []byte) (any, error) {
	pending, err := e.node.BeginPart(ctx, note)
	if err != nil {
		return nil, outcomeError{ErrNotDone, e.explain(err)}
	}
	return Pending{engine: e, pending: pending}.Wait(ctx)
}
