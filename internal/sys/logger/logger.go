package logger

import (
	"io"
	"log/slog"

	"github.com/hashicorp/go-hclog"
)

// Choose returns log if it is not nil, otherwise a logger that
// writes to s. If both are nil, the result logs nothing.
func Choose(log hclog.Logger, s *slog.Logger) hclog.Logger {
	switch {
	case log != nil:
		return log
	case s == nil:
		return hclog.New(&hclog.LoggerOptions{Level: hclog.Off, Output: io.Discard})
	}
	// hclog only keeps the name and the implied pairs. The level
	// is open, because only the handler knows its level, which may change.
	return &front{Logger: hclog.New(&hclog.LoggerOptions{Level: hclog.Trace, Output: io.Discard}), handler: s.Handler()}
}

// Queued returns a logger that never waits for log, which may be nil. Loggers that are
// derived from it share its queue. A logger that has a queue is returned as it is, with the zero Owner.
func Queued(log hclog.Logger) (hclog.Logger, Owner) {
	if queueOf(log) != nil {
		return log, Owner{}
	}
	log = Choose(log, nil)
	queued := front{Logger: log}
	if direct, ok := log.(*front); ok {
		queued = *direct
	}
	queued.queue = &queue{report: func(dropped uint64) (err error) {
		direct := queued
		direct.queue = nil
		direct.failure = &err
		reportGap(&direct, dropped)
		return err
	}}
	return &queued, Owner{queue: queued.queue}
}

// reportGap logs an error, because the lost lines may have been errors.
func reportGap(log hclog.Logger, dropped uint64) {
	log.Error("log lines were dropped, because the log was slow or failed", "lines", dropped)
}

// Owner ends a queue. The zero value does nothing, so a part that shares a queue neither waits for it nor ends it.
type Owner struct{ queue *queue }

// Drain waits up to 2 s for the queued lines, and then drops the rest. A log that is behind
// gets only the last ones. At most one call of the logger remains in flight.
func (o Owner) Drain() {
	if o.queue != nil {
		o.queue.drain()
	}
}

// Close is Drain, and also drops all later lines. It may be called again.
func (o Owner) Close() {
	if o.queue != nil {
		o.queue.closed.Store(true)
		o.queue.closing.Do(o.queue.drain)
	}
}

// Flush waits until the queued lines of log are written, unless the log is more than a second behind.
func Flush(log hclog.Logger) {
	if q := queueOf(log); q != nil {
		q.flush()
	}
}

// Dropped returns how many lines the queue of log has dropped or failed to write.
func Dropped(log hclog.Logger) uint64 {
	q := queueOf(log)
	if q == nil {
		return 0
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

func queueOf(log hclog.Logger) *queue {
	if f, ok := log.(*front); ok {
		return f.queue
	}
	return nil
}
