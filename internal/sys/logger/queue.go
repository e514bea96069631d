package logger

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// queueBytes limits a queue (rule 8). It holds the lines of a few thousand groups that start together.
	queueBytes = 4 << 20
	// lineCost is the approximate memory of a line in addition to its texts, in bytes.
	lineCost = 256
	// patience is how far a log may be behind before it counts as stalled.
	patience = time.Second
	// lastBytes is how much of a queue that ends is still offered to a slow log.
	lastBytes = 8 << 10
)

// line is a log line that waits for its destination.
type line struct {
	at    time.Time
	bytes int
	write func() error
	done  chan struct{} // closed when it is written or dropped

	abandoned atomic.Bool // write must not begin any more
}

// queue writes lines in order, from a goroutine of its own.
type queue struct {
	report  func(dropped uint64) error // writes directly to the destination
	closed  atomic.Bool
	closing sync.Once

	mu         sync.Mutex
	writing    *line   // nil if there is no goroutine
	waiting    []*line // after writing
	bytes      int     // of waiting
	dropped    uint64
	unreported uint64
}

// add queues a line whose texts have the given size. It never waits for the destination.
func (q *queue) add(bytes int, write func() error) {
	l := &line{at: time.Now(), bytes: bytes + lineCost, write: write, done: make(chan struct{})}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed.Load() {
		q.dropped++
		return
	}
	if q.bytes+l.bytes > queueBytes {
		q.shrink(queueBytes / 2) // one large gap: a slow reader would otherwise get a report before each line
	}
	q.waiting = append(q.waiting, l)
	q.bytes += l.bytes
	if q.writing == nil {
		go q.run(q.next())
	}
}

// shrink drops the oldest lines until the others fit into a size. The newest one stays. The caller holds mu.
func (q *queue) shrink(bytes int) {
	for q.bytes > bytes && len(q.waiting) > 1 {
		q.dropOldest()
	}
}

func (q *queue) dropOldest() {
	close(q.pop().done)
	q.dropped++
	q.unreported++
}

func (q *queue) pop() *line {
	l := q.waiting[0]
	q.waiting[0] = nil
	q.waiting = q.waiting[1:]
	q.bytes -= l.bytes
	return l
}

// next returns the line to write, or nil, and the number of lines that are missing before it. The caller holds mu.
func (q *queue) next() (l *line, gap uint64) {
	q.writing = nil
	if len(q.waiting) > 0 {
		q.writing = q.pop()
	}
	return q.writing, q.unreported
}

// run writes lines until there are no more.
func (q *queue) run(l *line, gap uint64) {
	for l != nil {
		reported := gap > 0 && q.report(gap) == nil
		written := !l.abandoned.Load() && l.write() == nil
		q.mu.Lock()
		if reported {
			q.unreported -= gap
		}
		if !written { // for example, the reader has exited, or the log's volume is full
			q.dropped++
			q.unreported++
		}
		close(l.done)
		l, gap = q.next()
		q.mu.Unlock()
	}
}

// flush waits for the lines that are queued, until the oldest of them has the age of patience. So any
// number of calls, as from all groups of a host, wait for a stalled log only once.
func (q *queue) flush() {
	if oldest, newest := q.ends(); oldest != nil {
		newest.await(patience - time.Since(oldest.at))
	}
}

// drain implements Owner.Drain. It offers fewer lines at each step, because the last ones have the reason for an exit.
func (q *queue) drain() {
	if q.awaitLast(queueBytes, patience) || q.awaitLast(lastBytes, patience/2) || q.awaitLast(0, patience/2) {
		return // later lines are from others that still use the queue
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) > 0 {
		q.dropOldest()
	}
	if q.writing != nil {
		q.writing.abandoned.Store(true) // the call in flight may be the report before it
	}
}

// awaitLast shrinks the queue to a size, and reports whether its lines are written within a limit.
func (q *queue) awaitLast(bytes int, limit time.Duration) bool {
	q.mu.Lock()
	q.shrink(bytes)
	q.mu.Unlock()
	_, newest := q.ends()
	return newest == nil || newest.await(limit)
}

// ends returns the first and the last line that is not written yet, or nil.
func (q *queue) ends() (oldest, newest *line) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n := len(q.waiting); n > 0 {
		return q.writing, q.waiting[n-1]
	}
	return q.writing, q.writing
}

func (l *line) await(limit time.Duration) (done bool) {
	select {
	case <-l.done:
		return true
	case <-time.After(limit):
		return false
	}
}
