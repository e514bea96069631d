package rank

import (
	"sync"
	"sync/atomic"
	"time"
)

// Rank is a kind of work. The most urgent one comes first.
type Rank int

// The ranks. The scrubber comes last, and needs none: it rests after every step.
const (
	Writes  Rank = iota // a commit of the log, or a checkpoint, including the time for which it waits for the move
	CatchUp             // reads for a member that is behind
	Program             // reads for a state machine that is behind, and for the program around it
	Readers             // reads for the clients of a list server, including backups
	Move                // of old values to the database
	ranks
)

// IdleAfter is how long after the last write a server counts as idle. Before
// that, the move and backups work in short steps, so that writes need not wait.
const IdleAfter = time.Second

const (
	// slowStep is the duration from which a step has probably waited in the disk's queue.
	slowStep = 20 * time.Millisecond
	// longestRest keeps a disk that has hung from delaying a rank long afterwards.
	longestRest = time.Second
	// maxReads limits the reads of a rank at a time. Each takes a thread, and may open a file.
	maxReads = 16
	// singleFor is how long after a rest the reads of a rank go one at a time.
	singleFor = time.Second
	// longestTurn is how long one of these reads keeps the next one waiting.
	longestTurn = 2 * time.Second
)

// restFactors is how much longer than a slow step the rest after it is. A member or a state
// machine that catches up keeps half of the disk's time, because it must be faster than the new values.
var restFactors = [ranks]time.Duration{CatchUp: 1, Program: 1, Readers: 3, Move: 8}

// Order knows the pending work of one store. It is safe for concurrent use.
type Order struct {
	now     func() time.Time
	pending [ranks]atomic.Int64
	reads   [ranks]reads
}

// reads limits the reads of one rank.
type reads struct {
	slots  chan struct{} // a semaphore with maxReads places
	single chan struct{} // a semaphore with one place, which a read also needs during and soon after a rest

	mu       sync.Mutex
	resumeAt time.Time // the end of the last rest
}

// NewOrder returns an Order that measures steps with a clock.
func NewOrder(now func() time.Time) *Order {
	o := &Order{now: now}
	for r := range o.reads {
		o.reads[r].slots = make(chan struct{}, maxReads)
		o.reads[r].single = make(chan struct{}, 1)
	}
	return o
}

// Enter records that work is pending, until Leave is called.
func (o *Order) Enter(r Rank) { o.pending[r].Add(1) }

// Leave undoes Enter.
func (o *Order) Leave(r Rank) { o.pending[r].Add(-1) }

// Rest returns how long a rank must rest after a step that has just ended, and took so long.
func (o *Order) Rest(r Rank, took time.Duration) time.Duration {
	if took < slowStep {
		return 0
	}
	for higher := range r {
		if o.pending[higher].Load() > 0 {
			return min(restFactors[r]*took, longestRest)
		}
	}
	return 0
}

// BeginRead waits until a read may begin. The caller must call end as soon as it has
// the data, and before it begins another read. Further calls of end do nothing.
func (o *Order) BeginRead(r Rank) (end func()) {
	q := &o.reads[r]
	o.Enter(r)
	q.slots <- struct{}{} // first, or all readers that wait here would miss the next rest
	endTurn := func() {}
	if _, single := q.state(o.now()); single {
		endTurn = q.awaitTurn(o.now)
	}
	began := o.now()
	return sync.OnceFunc(func() {
		now := o.now()
		if rest := o.Rest(r, now.Sub(began)); rest > 0 {
			q.restUntil(now.Add(rest))
		}
		endTurn()
		<-q.slots
		o.Leave(r)
	})
}

// awaitTurn waits until no other read has the turn, and the rest has ended.
func (q *reads) awaitTurn(now func() time.Time) (end func()) {
	q.single <- struct{}{}
	rest, _ := q.state(now())
	time.Sleep(rest)
	// A read that hangs, as at a bad sector, must not keep the others from the kernel's cache.
	expiry := time.AfterFunc(longestTurn, func() { <-q.single })
	return func() {
		if expiry.Stop() {
			<-q.single
		}
	}
}

// state returns what is left of the last rest, and whether reads go one at a time.
func (q *reads) state(now time.Time) (rest time.Duration, single bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.resumeAt.Sub(now), now.Before(q.resumeAt.Add(singleFor))
}

func (q *reads) restUntil(at time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if at.After(q.resumeAt) {
		q.resumeAt = at
	}
}
