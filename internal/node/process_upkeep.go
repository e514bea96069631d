package node

import (
	"cmp"
	"time"

	"paxos/internal/node/repair"
	"paxos/protocol"
	"paxos/wal"
)

// upkeepTimers does the work of the upkeep's two goroutines for a Process.
type upkeepTimers struct {
	*upkeep
	scrubAt protocol.Time // 0: never
	flushAt protocol.Time // 0: no flush is requested
}

func newUpkeepTimers(u *upkeep, now protocol.Time) upkeepTimers {
	t := upkeepTimers{upkeep: u}
	if u.interval > 0 {
		t.scrubAt = now.Add(repair.StartDelay)
	}
	return t
}

// takeRequest sets the timer for a requested flush.
func (t *upkeepTimers) takeRequest(now protocol.Time) {
	if t.flushAt == 0 && len(t.requested) > 0 {
		<-t.requested
		t.flushAt = now.Add(wal.SyncEndEvery)
	}
}

// fire does what is due.
func (t *upkeepTimers) fire(now protocol.Time) error {
	var flushed, scrubbed error
	if t.flushAt != 0 && now >= t.flushAt {
		t.flushAt = 0
		flushed = t.flush()
	}
	if t.scrubAt != 0 && now >= t.scrubAt {
		var rest time.Duration
		if rest, scrubbed = t.scrubber.Step(); !t.scrubber.Running() {
			rest += t.interval
		}
		t.scrubAt = now.Add(rest)
	}
	return cmp.Or(flushed, scrubbed)
}
