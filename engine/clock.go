package engine

import (
	"context"
	"errors"
	"sync"
	"time"

	"paxos/engine/internal/apply"
	"paxos/internal/base/ctxtime"
	"paxos/internal/base/rtt"
	"paxos/internal/core/notes"
)

// The time of a command is that of the latest time note before it (package notes). A node with a
// Batcher sends one ahead of a command, in the same session, unless it has sent one a moment ago.

const (
	// clockEvery is the shortest interval between two time notes of a node. Each counts as 16 KiB towards large.Reach.
	clockEvery = 100 * time.Millisecond
	// firstRecheck and longestRecheck limit the pauses between checks whether all members support notes.
	firstRecheck, longestRecheck = 500 * time.Millisecond, 10 * time.Second
	// farAhead is the lead of the commands' time over this node's clock that is logged, once in aheadRemind.
	farAhead    = time.Minute
	aheadRemind = 10 * time.Minute
)

// clock is the state of a node's time notes.
type clock struct {
	checked chan struct{} // closed after the first check of the members
	mu      sync.Mutex
	notedAt time.Time
}

// hasNotes reports whether the cluster is known to allow notes.
func (e *Engine) hasNotes() bool { return notes.Enabled(e.node.View().Front()) }

// startClock checks the members until all of them support notes.
func (e *Engine) startClock(ctx context.Context) {
	checked := sync.OnceFunc(func() { close(e.clock.checked) })
	defer checked()
	for failures := 0; ; failures++ {
		err := e.node.RequireFeatures(ctx)
		if err == nil || ctx.Err() != nil || errors.Is(err, ErrRemoved) || errors.Is(err, ErrStopped) {
			return
		}
		if checked(); failures == 0 {
			e.log.Warn("commands have no time yet", "reason", err)
		}
		if ctxtime.Sleep(ctx, rtt.BackOff(firstRecheck, longestRecheck, failures)) != nil {
			return
		}
	}
}

// awaitClock waits until a command would get a time, or it is known that it cannot yet.
func (e *Engine) awaitClock(ctx context.Context) error {
	if e.clock == nil {
		return nil
	}
	select {
	case <-e.clock.checked:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// noteTime must be called before a command is begun.
func (e *Engine) noteTime() {
	if e.clock == nil {
		return
	}
	// Other callers wait for the lock, so their commands follow the note, too.
	e.clock.mu.Lock()
	defer e.clock.mu.Unlock()
	// Begin does not wait until a new store has caught up, so the answer to the join counts, too.
	if now := time.Now(); now.Sub(e.clock.notedAt) >= clockEvery && (e.identity.Notes || e.hasNotes()) {
		e.node.TryPart(notes.Time(now))
		e.clock.notedAt = now
	}
}

// watchTime makes a machine log if its time stands still, because a clock was far ahead.
func (e *Engine) watchTime(m apply.Machine) apply.Machine {
	batch := m.Batch
	if batch == nil {
		return m
	}
	var remindAt time.Time
	m.Batch = func(entries []apply.Entry) {
		now := time.Now()
		if at := entries[len(entries)-1].Time; at.Sub(now) > farAhead && now.After(remindAt) {
			remindAt = now.Add(aheadRemind)
			e.log.Warn("the time of commands is ahead of this node's clock", "command_time", at,
				"remedy", "correct the clocks of all nodes; if one was ahead, Entry.Time stands still until they reach command_time")
		}
		batch(entries)
	}
	return m
}
