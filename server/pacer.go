package server

import (
	"runtime"
	"sync"
	"time"
)

// Watches and long responses always have work, and Go's scheduler has no priorities. If they all ran when
// they could, each step of an append would wait behind them. So they send one piece at a time, in small batches:
// a batch starts when the one before has ended. In between, the scheduler finds the other requests and the event loop.
//
// Pacing changes only when a piece is sent. A slow client delays the next batch by twice stallTime at most.
const (
	// readersPerProcessor is the size of a batch, for each of the processors that Go uses.
	readersPerProcessor = 4
	// stallTime ends a batch whose remaining readers do not finish. They wait for their clients or for the disk.
	stallTime = time.Millisecond
	// maxCredit limits how long readers pause for appends at a time.
	maxCredit = 10 * time.Millisecond
)

// pacer lets readers take turns, and gives way to appends.
type pacer struct {
	size    int           // of a full batch
	appends *budget       // the pending ones
	drained chan struct{} // holds a value after the last pending append has ended

	mu   sync.Mutex
	open map[<-chan struct{}]*batch // that readers can join, by their signals
	due  int                        // readers in the batches that are due

	running chan struct{} // holds a value while a batch runs
	// credit is the time for which batches have run, less their pauses. So under
	// constant appends, readers get half of the time. It belongs to the running batch.
	credit time.Duration
}

// batch is a group of readers that get their turns together.
type batch struct {
	pacer   *pacer
	signal  <-chan struct{} // the batch is due when this is closed
	started chan struct{}   // closed when the readers may send
	ended   chan struct{}   // closed when all have left

	// Guarded by pacer.mu:
	readers int
	due     bool // its readers have something to send, and have not stalled
}

// atOnce is the signal of readers that have something to send.
var atOnce = func() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

func newPacer(appends *budget) *pacer {
	return &pacer{
		size:    readersPerProcessor * runtime.GOMAXPROCS(0),
		appends: appends,
		drained: make(chan struct{}, 1),
		open:    make(map[<-chan struct{}]*batch),
		running: make(chan struct{}, 1),
	}
}

// join adds a reader to a batch that starts after signal is closed. So a signal wakes one goroutine for each batch,
// not each reader. The reader must call leave after its turn, or when it stops waiting.
func (p *pacer) join(signal <-chan struct{}) *batch {
	p.mu.Lock()
	defer p.mu.Unlock()
	b := p.open[signal]
	if b == nil {
		b = &batch{pacer: p, signal: signal, started: make(chan struct{}), ended: make(chan struct{})}
		p.open[signal] = b
		go b.run()
	}
	if b.add(1); b.readers == p.size {
		b.seal()
	}
	return b
}

// add changes the number of readers. The caller holds pacer.mu.
func (b *batch) add(readers int) {
	if b.readers += readers; b.due {
		b.pacer.due += readers
	}
}

// setDue changes whether the batch's readers count as due.
func (b *batch) setDue(due bool) {
	b.pacer.mu.Lock()
	defer b.pacer.mu.Unlock()
	readers := b.readers
	b.add(-readers)
	b.due = due
	b.add(readers)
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
	if b.add(-1); b.readers == 0 {
		b.seal()
		close(b.ended)
	}
}

// run gives the readers their turns, once the batch is due and the earlier ones have ended.
func (b *batch) run() {
	p := b.pacer
	select {
	case <-b.signal:
	case <-b.ended:
		return
	}
	b.setDue(true)
	p.running <- struct{}{}
	defer func() { <-p.running }()
	defer b.setDue(false)
	p.awaitAppends()

	p.mu.Lock()
	b.seal()
	readers := b.readers
	p.mu.Unlock()
	began := time.Now()
	close(b.started)
	b.awaitEnd(readers)
	p.credit = min(p.credit+time.Since(began), maxCredit)
}

// awaitEnd waits until the readers have left, or none has done so for a while.
func (b *batch) awaitEnd(readers int) {
	stalled := time.NewTicker(stallTime)
	defer stalled.Stop()
	for {
		select {
		case <-b.ended:
			return
		case <-stalled.C:
		}
		before := readers
		b.pacer.mu.Lock()
		readers = b.readers
		b.pacer.mu.Unlock()
		if readers == before {
			return
		}
	}
}

// awaitAppends waits until no append is pending, or the credit is used up. Readers
// that fit into one batch do not wait: they delay an append less than it would delay them.
func (p *pacer) awaitAppends() {
	p.mu.Lock()
	crowd := p.due > p.size
	p.mu.Unlock()
	if !crowd || p.credit <= 0 || p.appends.used.Load() == 0 {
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

// endAppend releases an append's share of the budget, and lets the readers continue after the last one.
func (p *pacer) endAppend() {
	if p.appends.release(1); p.appends.used.Load() == 0 {
		select {
		case p.drained <- struct{}{}:
		default:
		}
	}
}
