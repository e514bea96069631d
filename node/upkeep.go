package node

import (
	"cmp"
	"time"

	"paxos/node/internal/scrub"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// upkeep makes sure that damage to the store is noticed: it runs the scrubber, and makes the recorded end
// of the log durable. Both use the real time, so they continue while a group sleeps. The store
// reports their errors itself (storage.Options.OnEnd).
type upkeep struct {
	store     *storage.Store
	scrubber  *scrub.Scrubber
	interval  time.Duration // between two passes; negative: there are none
	committed chan struct{} // holds a value if the log has grown; nil: its journal records the end
	stop      chan struct{}

	scrubAt, syncAt protocol.Time // of a Process, which has no goroutines; 0: never
}

const usualScrubInterval = time.Hour

func newUpkeep(o *Options, store *storage.Store, repairs func() uint64) *upkeep {
	u := &upkeep{store: store, interval: cmp.Or(o.ScrubInterval, usualScrubInterval), stop: make(chan struct{})}
	if o.observes {
		u.interval = -1 // its store is in memory
	} else if o.Journal == nil {
		u.committed = make(chan struct{}, 1)
	}
	now := time.Now
	if o.environment.inline {
		now = func() time.Time { return time.Unix(0, int64(o.environment.now())) }
		if u.interval > 0 {
			u.scrubAt = o.environment.now().Add(scrub.StartDelay)
		}
	}
	u.scrubber = scrub.New(scrub.Config{Store: store, Log: o.Log, Interval: u.interval, Now: now, Repairs: repairs})
	return u
}

// noteCommit is called after each commit of the log, by any goroutine.
func (u *upkeep) noteCommit() {
	select {
	case u.committed <- struct{}{}:
	default:
	}
}

func (u *upkeep) runScrubber() {
	if u.interval > 0 {
		u.scrubber.Run(u.stop)
	}
}

func (u *upkeep) runEndSync() {
	for {
		select {
		case <-u.committed:
		case <-u.stop:
			return
		}
		select {
		case <-time.After(wal.SyncEndEvery):
		case <-u.stop:
			return // closing the log syncs its end
		}
		if u.store.SyncEnd() != nil {
			return
		}
	}
}

// turn does the work of both goroutines for a Process.
func (u *upkeep) turn(now protocol.Time) error {
	var synced, scrubbed error
	if u.syncAt == 0 && len(u.committed) > 0 {
		<-u.committed
		u.syncAt = now.Add(wal.SyncEndEvery)
	}
	if u.syncAt != 0 && now >= u.syncAt {
		u.syncAt, synced = 0, u.store.SyncEnd()
	}
	if u.scrubAt != 0 && now >= u.scrubAt {
		var rest time.Duration
		if rest, scrubbed = u.scrubber.Step(); !u.scrubber.Running() {
			rest += u.interval
		}
		u.scrubAt = now.Add(rest)
	}
	return cmp.Or(synced, scrubbed)
}
