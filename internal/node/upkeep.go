package node

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/node/repair"
	"paxos/internal/sys/platform"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// upkeep makes sure that damage to a store is noticed: it runs the scrubber, and a flush soon after
// each commit. Both use the real time, so they continue while a group sleeps. The store
// reports their errors itself (storage.Options.OnEnd).
type upkeep struct {
	store     *storage.Store
	log       hclog.Logger
	scrubber  *repair.Scrubber
	scrubTurn chan struct{}
	interval  time.Duration // between two passes; negative: there are none
	journaled bool          // the journal records the end of the log
	requested chan struct{} // holds a value if a flush is needed; nil: none ever is
	stop      chan struct{}
	steps     steps // of the flushes

	sightings  atomic.Pointer[[]protocol.Sighting] // that are not saved yet; nil: there are none
	saveFailed bool                                // the last attempt to save the sightings has failed
}

const usualScrubInterval = time.Hour

func newUpkeep(o *Options, store *storage.Store, repairs func() uint64) *upkeep {
	u := &upkeep{
		store:     store,
		log:       o.Log,
		scrubTurn: platform.Of(o.DataDir).ScrubTurn(),
		journaled: o.Journal != nil,
		interval:  cmp.Or(o.ScrubInterval, usualScrubInterval),
		stop:      make(chan struct{}),
	}
	if o.observes {
		u.interval = -1 // its store is in memory
	} else {
		u.requested = make(chan struct{}, 1)
	}
	hasSpace := func() bool { return o.optionalBytes() > 0 }
	u.scrubber = repair.NewScrubber(repair.ScrubConfig{Store: store, Log: o.Log, Interval: u.interval, Now: o.environment.date, Repairs: repairs, HasSpace: hasSpace})
	return u
}

// request requests a flush. Any goroutine may call it.
func (u *upkeep) request() {
	select {
	case u.requested <- struct{}{}:
	default:
	}
}

// noteSightings lets the next flush save the sightings of the other stores.
func (u *upkeep) noteSightings(list []protocol.Sighting) {
	u.sightings.Store(&list)
	u.request()
}

// flush checks that the store's files are in place, saves the sightings, and makes the recorded end of the log durable.
func (u *upkeep) flush() error {
	u.steps.Add(1)
	defer u.steps.Add(1)
	if err := u.store.CheckFolder(); err != nil {
		return err
	}
	u.saveSightings()
	if u.journaled {
		return nil
	}
	return u.store.SyncEnd()
}

func (u *upkeep) saveSightings() {
	list := u.sightings.Swap(nil)
	if list == nil {
		return
	}
	err := u.store.Notes.SaveSightings(*list)
	if err != nil {
		u.sightings.CompareAndSwap(nil, list) // for the next flush, unless there are newer ones
		if !u.saveFailed {
			u.log.Warn("cannot save how far the other stores have come", "error", err)
		}
	}
	u.saveFailed = err != nil
}

func (u *upkeep) runScrubber() {
	if u.interval > 0 {
		u.scrubber.Run(u.scrubTurn, u.stop)
	}
}

func (u *upkeep) runFlushes() {
	for {
		select {
		case <-u.requested:
		case <-u.stop:
			return
		}
		select {
		case <-time.After(wal.SyncEndEvery):
		case <-u.stop:
			return // closing the log syncs its end
		}
		if u.flush() != nil {
			return
		}
	}
}
