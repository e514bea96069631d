package main

import (
	"io"
	"sync"
	"time"

	"paxos/internal/lab/bench/load"
)

// window keeps a fixed number of payloads in flight, for a client that
// takes them one after another and reports how many are acknowledged.
type window struct {
	meter *load.Meter
	size  int

	mu      sync.Mutex
	changed sync.Cond
	started []time.Time // start time of each payload in flight, by number
	taken   uint64
	done    uint64
	quit    bool
}

func newWindow(p load.Phase) *window {
	w := &window{meter: load.NewMeter(p), size: p.Bytes, started: make([]time.Time, p.InFlight)}
	w.changed.L = &w.mu
	return w
}

// next waits until the window has space. It returns io.EOF
// after the end of the phase, but at least one payload.
func (w *window) next() ([]byte, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.full() && !w.quit {
		w.changed.Wait()
	}
	now := time.Now()
	if w.quit || w.taken > 0 && now.After(w.meter.End()) {
		return nil, io.EOF
	}
	w.started[w.taken%uint64(len(w.started))] = now
	w.taken++
	return load.Payload(0, w.taken, w.size), nil
}

// full reports whether the maximum number of payloads is in flight.
func (w *window) full() bool { return w.taken-w.done == uint64(len(w.started)) }

// acked records that the first total payloads are acknowledged.
func (w *window) acked(total uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for now := time.Now(); w.done < total; w.done++ {
		w.meter.Count(0, w.started[w.done%uint64(len(w.started))], now)
	}
	w.changed.Signal()
}

// stop makes next return io.EOF.
func (w *window) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.quit = true
	w.changed.Broadcast()
}
