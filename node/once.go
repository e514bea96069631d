package node

import (
	"time"

	"paxos/protocol"
)

// once implements Options.Once: the process stops when it
// has delivered everything that was decided at its start.
type once struct {
	on        bool
	timeoutAt protocol.Time
	known     bool              // a heartbeat was received
	through   protocol.Instance // what it reported as decided
}

// onceTimeout is how long a learner waits for a leader to
// report what is decided. After that, it stops with what it has.
const onceTimeout = 3 * time.Second

func (o *once) deadline() protocol.Time {
	if o.on && !o.known {
		return o.timeoutAt
	}
	return 0
}

func (o *once) done(r *runner) bool {
	if !o.on {
		return false
	}
	if decided, heard := r.machine.LeaderDecided(); heard && !o.known {
		o.known, o.through = true, decided
	}
	if !o.known {
		return r.now() >= o.timeoutAt
	}
	return r.machine.List.Applied() >= o.through
}
