package server

import (
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/ahead"
	"paxos/internal/base/rank"
)

// Watches and long responses always have work, and Go's scheduler has no priorities. If they all ran when they
// could, each step of an append would wait behind them. So they send one piece at a time, in small batches. The next
// batch starts when a processor has nothing else to do. A reader that waits for its client or the disk does not hold it up.

// The sizes of batches, for each of the processors that Go uses.
const (
	followersPerProcessor = 4 // they mostly send one event
	replaysPerProcessor   = 1 // they send a whole piece, from the disk
)

// maxCredit limits how long readers pause for appends at a time.
const maxCredit = 10 * time.Millisecond

// pacer lets readers take turns, and gives way to appends.
type pacer struct {
	size    int           // of a full batch
	yield   func()        // yieldToNetwork, except in tests
	appends *budget       // the pending ones
	drained chan struct{} // holds a value after the last pending append has ended

	mu   sync.Mutex
	open map[<-chan struct{}]*batch // that readers can join, by their signals

	due     atomic.Int64  // batches that have got their signals, and wait to run
	running chan struct{} // holds a value while a batch runs
	// credit is the time for which batches have run, less their pauses. So under
	// constant appends, readers get half of the time. It belongs to the running batch.
	credit    time.Duration
	gaveWayAt time.Time // when the last turn of a backup ended; it belongs to the running one, too
}

// batch is a group of readers that get their turns together.
type batch struct {
	pacer     *pacer
	signal    <-chan struct{} // the batch is due when this is closed
	started   chan struct{}   // closed when the readers may send
	abandoned chan struct{}   // closed when all readers have left

	readers int // guarded by pacer.mu
}

// atOnce is the signal of readers that have something to send.
var atOnce = func() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

func newPacer(perProcessor int, appends *budget) *pacer {
	return &pacer{
		size:    perProcessor * ahead.Processors(),
		yield:   yieldToNetwork,
		appends: appends,
		drained: make(chan struct{}, 1),
		open:    make(map[<-chan struct{}]*batch),
		running: make(chan struct{}, 1),

		gaveWayAt: time.Now(),
	}
}

// join adds a reader to a batch that starts after signal is closed. So a signal wakes one goroutine
// for each batch, not each reader. A reader that stops waiting for the start must call leave.
func (p *pacer) join(signal <-chan struct{}) *batch {
	p.mu.Lock()
	defer p.mu.Unlock()
	b := p.open[signal]
	if b == nil {
		b = &batch{pacer: p, signal: signal, started: make(chan struct{}), abandoned: make(chan struct{})}
		p.open[signal] = b
		go b.run()
	}
	if b.readers++; b.readers == p.size {
		b.seal()
	}
	return b
}

// seal makes further readers join another batch. The caller holds pacer.mu.
func (b *batch) seal() {
	if b.pacer.open[b.signal] == b {
		delete(b.pacer.open, b.signal)
	}
}

func (b *batch) leave() {
	b.pacer.mu.Lock()
	defer b.pacer.mu.Unlock()
	if b.readers--; b.readers == 0 {
		b.seal()
		close(b.abandoned)
	}
}

// run gives the readers their turns, once the batch is due and the earlier ones have run.
func (b *batch) run() {
	p := b.pacer
	select {
	case <-b.signal:
	case <-b.abandoned:
		return
	}
	p.due.Add(1)
	select {
	case p.running <- struct{}{}:
	case <-b.abandoned:
		p.due.Add(-1)
		return
	}
	defer func() { <-p.running }()
	if p.due.Add(-1) > 0 { // readers without a queue behind them delay an append less than it would delay them
		p.awaitAppends()
	}

	p.mu.Lock()
	b.seal()
	p.mu.Unlock()
	began := time.Now()
	close(b.started)
	p.yield()
	p.credit = min(p.credit+time.Since(began), maxCredit)
}

// giveWay is the turn of a backup. Its compression keeps the other processors busy, so it
// pauses for appends even without a queue of readers. The pauses take at most half of the time.
func (p *pacer) giveWay() {
	p.running <- struct{}{}
	defer func() {
		p.gaveWayAt = time.Now()
		<-p.running
	}()
	if p.credit = min(p.credit+time.Since(p.gaveWayAt), maxCredit); p.credit <= 0 {
		return
	}
	began := time.Now()
	p.yield()
	p.credit -= time.Since(began)
	p.awaitAppends()
}

// awaitAppends waits until no append is pending, or the credit is used up.
func (p *pacer) awaitAppends() {
	if p.credit <= 0 || p.appends.used.Load() == 0 {
		return
	}
	began := time.Now()
	defer func() { p.credit = max(p.credit-time.Since(began), -maxCredit) }()
	limit := time.NewTimer(p.credit)
	defer limit.Stop()
	for p.appends.used.Load() > 0 {
		select {
		case <-p.drained:
		case <-limit.C:
			return
		}
	}
}

// resume ends a pause if no append is pending.
func (p *pacer) resume() {
	if p.appends.used.Load() == 0 {
		select {
		case p.drained <- struct{}{}:
		default:
		}
	}
}

// appendsExpected reports whether an append is pending, or one has ended recently.
func (s *Server) appendsExpected() bool {
	ended := time.Duration(s.appendedAt.Load())
	return s.appends.used.Load() > 0 || ended > 0 && time.Since(s.started)-ended < rank.IdleAfter
}

// endAppend releases an append's share of the budget, and lets the readers continue after the last one.
func (s *Server) endAppend() {
	s.appends.release(1)
	s.appendedAt.Store(int64(time.Since(s.started)))
	s.followers.resume()
	s.replays.resume()
	s.copies.resume()
}
