package node

import (
	"sync/atomic"
	"time"

	"paxos/protocol"
)

// recorder passes the decisions that no checkpoint takes soon to the log.
type recorder struct {
	passive
	*core
	applied atomic.Uint64 // the last instance that the store will get, for other goroutines
}

func (r *recorder) settled(now protocol.Time) {
	r.machine.Stored(r.store.Learned())
	if r.machine.RecordDeadline() != 0 {
		r.applied.Store(uint64(r.machine.List.Applied()))
	}
	if !r.leavesToCheckpoint() && r.machine.RecordDue(now) && r.outputFirst(r.machine.List.Front().First) {
		r.machine.RecordLearned()
	}
}

func (r *recorder) deadline() protocol.Time {
	if r.leavesToCheckpoint() {
		return 0 // the worker wakes the loop
	}
	return r.machine.RecordDeadline()
}

// leavesToCheckpoint reports whether a checkpoint is being written, or about to begin.
func (r *recorder) leavesToCheckpoint() bool {
	return r.background.checkpointing || r.machine.Checkpoints.Pending() >= r.background.limits.Threshold
}

// await waits until the store has all that was applied before the call, so that an inspection shows
// it. It gives up on a slow disk before the inspection does. Any goroutine may call it.
func (r *recorder) await() (applied protocol.Instance) {
	const limit, poll = 2 * time.Second, 5 * time.Millisecond
	applied = protocol.Instance(r.applied.Load())
	for end := time.Now().Add(limit); r.store.Learned() < applied && time.Now().Before(end); {
		select {
		case <-time.After(poll):
		case <-r.integrity.upkeep.stop:
			return applied
		}
	}
	return applied
}
