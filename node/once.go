package node

import (
	"context"
	"time"

	"paxos/protocol"
)

// once implements Options.Once: the process stops when it
// has delivered everything that was decided at its start.
type once struct {
	passive
	*core
	timeoutAt protocol.Time
	known     bool              // a heartbeat was received
	through   protocol.Instance // what it reported as decided
}

// onceTimeout is how long a learner waits for a leader to
// report what is decided. After that, it stops with what it has.
const onceTimeout = 3 * time.Second

func (o *once) endTurn(context.Context, protocol.Time) error {
	if decided, heard := o.machine.LeaderDecided(); heard && !o.known {
		o.known, o.through = true, decided
	}
	done := o.now() >= o.timeoutAt
	if o.known {
		done = o.machine.List.Applied() >= o.through
	}
	if done && !o.integrity.awaitsRepair() {
		if o.feed != nil && o.o.Flush != nil { // the shutdown would not wait for a slow reader
			o.feed.awaitSavePoint(o.machine.List.Length())
		}
		return errFinished
	}
	return nil
}

func (o *once) deadline() protocol.Time {
	if o.known {
		return 0
	}
	return o.timeoutAt
}
