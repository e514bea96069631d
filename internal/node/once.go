package node

import (
	"context"
	"fmt"
	"time"

	"paxos/protocol"
	"paxos/storage"
)

// once implements Options.Once: the process stops when it has delivered everything that was decided at its start.
// It learns that from a linearizable read (rule 12). A heartbeat may report less: its
// leader may be deposed, or may not have recovered the instances of its predecessor yet.
type once struct {
	passive
	*core
	asked   int // requests so far
	askAt   protocol.Time
	known   bool              // a leader has answered
	through protocol.Instance // its answer
}

// A learner waits for a leader's answer for onceTimeout. It counts
// its requests and not the time, because a slow reader may hold up the loop.
const (
	onceTimeout  = 3 * time.Second
	onceInterval = 50 * time.Millisecond
	onceRequests = int(onceTimeout / onceInterval)
)

var errUnconfirmed = fmt.Errorf("the output may lack decided values: no leader confirmed the end of the list within %s; "+
	"start a proposer and a majority of the acceptors, or use their config file, cluster name, key and interface", onceTimeout)

func (o *once) tick(now protocol.Time) error {
	id := uint64(o.o.environment.began.UnixNano()) // not that of an earlier run
	if answer := o.machine.LastRead(); !o.known && answer.ID == id {
		o.known = true
		o.through = answer.Instance
	}
	if !o.known && now >= o.askAt {
		o.machine.Output().Send(protocol.GroupProposers, &protocol.Read{ID: id})
		o.asked++
		o.askAt = now.Add(onceInterval)
	}
	return nil
}

func (o *once) endTurn(_ context.Context, now protocol.Time) error {
	done := o.asked > onceRequests
	if o.known {
		done = o.machine.List.Applied() >= o.through
	}
	lacksSpace := o.known && !done && o.machine.Space.Stranded() && now.Sub(0) >= onceTimeout // until then, a trim may still free its disk
	if !lacksSpace && (!done || o.integrity.awaitsRepair()) {
		return nil
	}
	if o.feed != nil && o.o.Flush != nil { // the shutdown would not wait for a slow reader
		o.feed.awaitSavePoint(o.machine.List.Length())
	}
	if lacksSpace {
		return fmt.Errorf("the output lacks decided values: %w up to the reserve; free space for %s, or drop old values with paxos trim", storage.ErrDiskFull, o.o.DataDir)
	}
	switch {
	case o.known:
		return errFinished
	case o.o.Network != nil:
		return fmt.Errorf("%w (%s)", errUnconfirmed, o.o.Network())
	}
	return errUnconfirmed
}

func (o *once) deadline() protocol.Time {
	if o.known {
		return 0
	}
	return o.askAt
}
