package engine

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"paxos/internal/apply"
	"paxos/internal/base/rtt"
	"paxos/internal/core/notes"
	"paxos/internal/sys/system"
)

// The time of a command is that of the latest time note before it (package notes). A node with a
// Batcher sends one ahead of a command, in the same session, unless it has sent one a moment ago.

const (
	// clockEvery is the shortest interval between two time notes of a node. Each counts as 16 KiB towards large.Reach.
	clockEvery = 100 * time.Millisecond
	// firstRetry and longestRetry limit the pauses between attempts to enable notes.
	firstRetry, longestRetry = 500 * time.Millisecond, 10 * time.Second
	// farAhead is the lead of the commands' time over this node's clock that is logged, once in aheadRemind.
	farAhead    = time.Minute
	aheadRemind = 10 * time.Minute
)

// clock is the state of a node's time notes.
type clock struct {
	enabling *semaphore.Weighted // held during a request to enable notes, so that waiting commands do not each make one
	mu       sync.Mutex
	notedAt  time.Time
}

func newClock() *clock { return &clock{enabling: semaphore.NewWeighted(1)} }

// hasNotes reports whether the cluster is known to allow notes.
func (e *Engine) hasNotes() bool { return notes.Enabled(e.node.View().Front()) }

// startClock enables notes for the commands of Begin, which does not wait for that.
func (e *Engine) startClock(ctx context.Context) {
	for failures := 0; ; failures++ {
		err := e.awaitClock(ctx)
		if err == nil || errors.Is(err, ErrRemoved) || system.Sleep(ctx, rtt.BackOff(firstRetry, longestRetry, failures)) != nil {
			return
		}
	}
}

// awaitClock waits until a command would get a time. That needs a majority, as the command does, but no other member.
func (e *Engine) awaitClock(ctx context.Context) error {
	if e.clock == nil || e.hasNotes() {
		return nil
	}
	if e.clock.enabling.Acquire(ctx, 1) != nil {
		return context.Cause(ctx)
	}
	defer e.clock.enabling.Release(1)
	return e.node.EnableNotes(ctx)
}

// noteTime must be called before a command is begun. After an error, which is ErrNotDone, the command must not be begun.
func (e *Engine) noteTime() error {
	if e.clock == nil {
		return nil
	}
	// Other callers wait for the lock, so their commands follow the note, too.
	e.clock.mu.Lock()
	defer e.clock.mu.Unlock()
	// Begin does not wait until a new store has caught up, so the answer to the join counts, too.
	if now := time.Now(); now.Sub(e.clock.notedAt) >= clockEvery && (e.identity.Notes || e.hasNotes()) {
		if err := e.node.TryPart(notes.Time(now)); err != nil {
			return outcomeError{ErrNotDone, err}
		}
		e.clock.notedAt = now
	}
	return nil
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
