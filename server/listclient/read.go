package listclient

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/server/jsonscan"
	"paxos/internal/sys/system"
	"paxos/server/value"
)

// Entry is one entry of the list.
type Entry struct {
	Index uint64 // from 0
	Value value.Value
}

// Get returns the entry at an index. The read is linearizable: it
// observes everything that was acknowledged to any client before the
// call. Beyond the end of the list, the error is of class ErrNotFound.
// Below the first retained entry, it is of class ErrTrimmed.
func (c *Client) Get(ctx context.Context, index uint64) (value.Value, error) {
	v, _, err := c.reads.entry(ctx, index)
	return v, err
}

// Length returns the length of the list. The read is linearizable.
func (c *Client) Length(ctx context.Context) (uint64, error) {
	n, _, err := c.reads.length(ctx)
	return n, err
}

// read is a call that waits for its part of a batch's response.
type read struct {
	index   uint64
	length  bool          // a read of the length, not of an entry
	timeout time.Duration // of the caller
	done    chan struct{}
	gone    bool // no caller waits for it; guarded by reader.mu

	// The result.
	raw   []byte // the entry as JSON
	count uint64
	fresh Freshness
	err   *Error
}

// newRead returns a read, which may have the fields of an earlier call.
func (r *reader) newRead() *read {
	if q, ok := r.spare.Get().(*read); ok {
		return q
	}
	return &read{done: make(chan struct{}, 1)}
}

func (r *reader) entry(ctx context.Context, index uint64) (value.Value, Freshness, error) {
	q := r.newRead()
	q.index, q.length, q.raw = index, false, q.raw[:0]
	if err := r.ask(ctx, q); err != nil {
		return value.Value{}, Freshness{}, err
	}
	defer r.spare.Put(q)
	if index >= q.count { // the response has null for it, which is also a value
		return value.Value{}, q.fresh, &Error{Code: codeNotFound, Outcome: NotDone,
			Message: fmt.Sprintf("the list has a length of %d, and no entry at %d", q.count, index)}
	}
	v, err := value.Parse(string(q.raw))
	if err != nil {
		return v, q.fresh, &Error{Code: codeBadAnswer, Outcome: NotDone, Message: "read an entry", Err: err}
	}
	return v, q.fresh, nil
}

func (r *reader) length(ctx context.Context) (uint64, Freshness, error) {
	q := r.newRead()
	q.length = true
	if err := r.ask(ctx, q); err != nil {
		return 0, Freshness{}, err
	}
	defer r.spare.Put(q)
	return q.count, q.fresh, nil
}

// ask queues q and waits for its result. If it returns an error, q must not be reused.
func (r *reader) ask(ctx context.Context, q *read) error {
	r.once.Do(r.start)
	q.timeout = timeoutOf(ctx)
	if !r.put(q) {
		return closed(NotDone)
	}
	select {
	case <-q.done:
	case <-ctx.Done():
		r.mu.Lock()
		q.gone = true
		r.queue = slices.DeleteFunc(r.queue, func(other *read) bool { return other == q })
		r.mu.Unlock()
		return cancelled(NotDone, causeOf(ctx))
	}
	if q.err != nil {
		return q.err
	}
	return nil
}

const maxReads = 1024 // entries of one request

// reader batches reads of single entries and of the length. Each read is answered
// by a request that is sent after the call began, which makes it linearizable.
// Only callers that wait are in the queue, so their number bounds it.
type reader struct {
	c     *Client
	only  *server // nil: any
	local bool    // the server need not check that it is current
	once  sync.Once
	spare sync.Pool // of *read; not shared, like appender.singles

	mu    sync.Mutex
	more  sync.Cond
	queue []*read
	over  bool
}

func newReader(c *Client, only *server, local bool) *reader {
	r := &reader{c: c, only: only, local: local}
	r.more.L = &r.mu
	return r
}

func (r *reader) start() {
	for range r.c.cfg.ReadPipeline {
		lane := &readLane{r: r}
		lane.sender = r.c.sharedSender(r.only, lane.shortestTimeout)
		r.c.start(lane.run)
	}
}

func (r *reader) put(q *read) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.over {
		return false
	}
	r.queue = append(r.queue, q)
	r.more.Signal()
	return true
}

// take waits for reads and returns as many as fit in
// one request, or none once the client is closed.
func (r *reader) take(batch []*read) []*read {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.queue) == 0 && !r.over {
		r.more.Wait()
	}
	n := min(len(r.queue), maxReads)
	batch = append(batch[:0], r.queue[:n]...)
	r.queue = slices.Delete(r.queue, 0, n)
	return batch
}

func (r *reader) close() {
	r.mu.Lock()
	r.over = true
	r.more.Broadcast()
	r.mu.Unlock()
}

// readLane sends batches of reads, one at a time.
type readLane struct {
	r      *reader
	sender *sender
	batch  []*read
	wanted []*read // for entries
	path   []byte

	timeout atomic.Int64 // the shortest in batch, as a time.Duration
}

// shortestTimeout implements sender.callers, like that of appender.
func (l *readLane) shortestTimeout() time.Duration {
	l.r.mu.Lock()
	defer l.r.mu.Unlock()
	return min(time.Duration(l.timeout.Load()), shortestOf(l.r.queue))
}

func shortestOf(reads []*read) time.Duration {
	shortest := noTimeout
	for _, q := range reads {
		shortest = min(shortest, q.timeout)
	}
	return shortest
}

func (l *readLane) run() {
	for {
		if len(l.batch) > 1 {
			runtime.Gosched() // callers that just received a result may queue the next read
		}
		if l.batch = l.r.take(l.batch); len(l.batch) == 0 {
			return
		}
		l.finish()
	}
}

// finish gives each read of the batch its result or an error.
func (l *readLane) finish() {
	if err := l.answer(); err != nil {
		for _, q := range l.batch {
			q.err = err
			q.done <- struct{}{}
		}
	}
}

// answer repeats the batch's request until it succeeds,
// a retry cannot help, or no caller waits for it.
func (l *readLane) answer() *Error {
	var since time.Time
	for tries := 1; ; tries++ {
		l.timeout.Store(int64(shortestOf(l.batch)))
		body, err := l.sender.call(&request{method: http.MethodGet, path: l.target()})
		if err == nil {
			err = l.deliver(body)
		}
		if tries == 1 {
			since = l.sender.retriesFrom()
		}
		switch {
		case err == nil:
			return nil
		case l.r.c.ctx.Err() != nil:
			return closed(NotDone)
		case err.Err == errLongAnswer && len(l.batch) > 1:
			l.answerEach()
			return nil
		case err.Code == codeTrimmed && l.failTrimmed(err):
			if !l.dropGone() {
				return nil
			}
			continue
		case err.finalAfter(tries), time.Since(since) > l.r.c.cfg.GiveUp:
			return l.r.c.servers.reason(err, since).with(NotDone)
		}
		if err.Code != codeStale {
			system.Sleep(l.r.c.ctx, pauseBefore(tries))
		}
		if !l.dropGone() {
			return nil
		}
	}
}

// failTrimmed ends the reads below err.First, so that the others
// of the batch can be repeated. It reports whether there were any.
func (l *readLane) failTrimmed(err *Error) bool {
	before := len(l.batch)
	l.batch = slices.DeleteFunc(l.batch, func(q *read) bool {
		if q.length || q.index >= err.First {
			return false
		}
		q.err = err.with(NotDone)
		q.err.Message = fmt.Sprintf("value %d was trimmed; the list begins at index %d", q.index, err.First)
		q.done <- struct{}{}
		return true
	})
	return len(l.batch) < before
}

// dropGone removes the reads that no caller waits for, and reports whether any are left.
func (l *readLane) dropGone() bool {
	l.r.mu.Lock()
	defer l.r.mu.Unlock()
	l.batch = slices.DeleteFunc(l.batch, func(q *read) bool { return q.gone })
	return len(l.batch) > 0
}

// answerEach sends a request for each read of a batch whose values are too large for one response.
func (l *readLane) answerEach() {
	for _, q := range slices.Clone(l.batch) {
		if l.batch = append(l.batch[:0], q); l.dropGone() {
			l.finish()
		}
	}
}

// target returns the path of the batch's request, and sets wanted.
func (l *readLane) target() string {
	b := append(l.path[:0], "/v1/list?at="...)
	l.wanted = l.wanted[:0]
	for _, q := range l.batch {
		if !q.length {
			l.wanted = append(l.wanted, q)
			b = append(strconv.AppendUint(b, q.index, 10), ',')
		}
	}
	mark := byte('&')
	if len(l.wanted) == 0 {
		b, mark = append(b[:0], "/v1/list/length"...), '?'
	} else {
		b = b[:len(b)-1] // without the last comma
	}
	if l.r.local {
		b = append(append(b, mark), "consistency=local"...)
	}
	l.path = b
	return string(b)
}

// deliver gives each read its part of the response, after it has checked the complete response.
func (l *readLane) deliver(body []byte) *Error {
	var count uint64
	fresh := freshness(l.sender.header)
	wanted, at := l.wanted, 0
	isRange := false // the server has not received the indexes
	s := jsonscan.Scanner{In: body}
	s.Object(func(name []byte, _ int) {
		switch string(name) {
		case `"values"`:
			s.Array(func() {
				raw := s.Raw()
				if at < len(wanted) {
					wanted[at].raw = append(wanted[at].raw[:0], raw...)
				}
				at++
			})
		case `"from"`:
			isRange = true
			s.Raw()
		case `"length"`:
			count = s.Uint(0, math.MaxUint64)
		case `"applied"`:
			fresh.Applied = s.Uint(0, math.MaxUint64)
		default:
			s.Raw()
		}
	})
	if isRange {
		return l.sender.reject(otherQuery)
	}
	if s.Err != nil || at != len(wanted) {
		return l.sender.reject(fmt.Sprintf("to a read of %d entries: %.100q", len(wanted), body))
	}
	for _, q := range l.batch {
		q.count, q.fresh, q.err = count, fresh, nil
		q.done <- struct{}{}
	}
	return nil
}
