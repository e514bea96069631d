package node

import (
	"runtime"
	"time"

	"paxos/internal/base/ahead"
)

// scheduler runs the activities beside the event loop: the disk, the worker and the feed. It is
// all that differs between a process with goroutines and a Process, whose caller does their steps.
type scheduler interface {
	// yield lets the activities run that were just given work.
	yield()
	// beforeWait must be called before a wait for another activity. step
	// does the awaited work, for a scheduler that has no goroutine for it.
	beforeWait(step func())
	// patience returns how long an optional wait may take, at most limit.
	patience(limit time.Duration) time.Duration
	// newPool returns a pool for work that only computes, or nil if that must not run ahead.
	newPool() *ahead.Pool
}

// goroutineScheduler leaves the scheduling to the Go runtime.
type goroutineScheduler struct{}

func (goroutineScheduler) yield()                                     { runtime.Gosched() }
func (goroutineScheduler) beforeWait(func())                          {}
func (goroutineScheduler) patience(limit time.Duration) time.Duration { return limit }
func (goroutineScheduler) newPool() *ahead.Pool                       { return new(ahead.Pool) }

// stepScheduler is the scheduler of a Process. No time passes within a step, so optional waits end at once.
type stepScheduler struct{}

func (stepScheduler) yield()                               {}
func (stepScheduler) beforeWait(step func())               { step() }
func (stepScheduler) patience(time.Duration) time.Duration { return 0 }
func (stepScheduler) newPool() *ahead.Pool                 { return nil }
