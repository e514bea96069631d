package listload

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"paxos/internal/lab/bench/load"
)

// readers are watchers and replayers that run while another process appends.
type readers struct {
	watches  *watches
	began    time.Time
	received atomic.Uint64 // values since began, of all readers
}

// startReaders returns once all readers of the phase are established.
func startReaders(ctx context.Context, p load.Phase, s Server) (*readers, error) {
	r := &readers{watches: newWatches(ctx, s)}
	// ctx has no deadline, because the readers outlast the phase.
	late := time.AfterFunc(p.Limit(), func() { r.watches.cancel(fmt.Errorf("readers not established within %s", p.Limit())) })
	defer late.Stop()
	for range p.Watchers {
		r.watches.watchEnd(func(value []byte) error {
			r.received.Add(1)
			_, err := numberOf(value, p.Bytes)
			return err
		})
	}
	for range p.Replayers {
		r.watches.replay(p.Entries, p.Bytes, func() { r.received.Add(1) })
	}
	if r.watches.waitEstablished() != nil {
		return nil, r.watches.stop()
	}
	r.received.Store(0)
	r.began = time.Now()
	return r, nil
}

// stop ends the readers. It returns the rate of values that they received, or the error of one that failed.
func (r *readers) stop() (perSecond float64, err error) {
	perSecond = float64(r.received.Load()) / time.Since(r.began).Seconds()
	return perSecond, r.watches.stop()
}
