package meter

import (
	"sync"
	"time"
)

// Inquiry asks a source that may hang. Concurrent callers share one question
// and its deadline, so none waits for another, and questions do not pile up.
type Inquiry[T any] struct {
	mu       sync.Mutex
	last     T
	askedAt  time.Time
	answered chan struct{} // closed at the answer; nil: no question is open
}

// Get calls ask, which must not block, unless a question is open. It returns the answer. If
// there is none in time, it returns the previous one, and for how long the question has been open.
func (q *Inquiry[T]) Get(patience time.Duration, ended <-chan struct{}, ask func()) (_ T, unanswered time.Duration) {
	q.mu.Lock()
	first := q.answered == nil
	if first {
		q.answered = make(chan struct{})
		q.askedAt = time.Now()
	}
	answered, askedAt := q.answered, q.askedAt
	q.mu.Unlock()
	if first {
		ask()
	}
	if left := patience - time.Since(askedAt); left > 0 { // see ensure.NoExpiredTimer
		select {
		case <-answered:
		case <-ended:
		case <-time.After(left):
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	select {
	case <-answered:
	case <-ended:
	default:
		unanswered = time.Since(askedAt)
	}
	return q.last, unanswered
}

// Answer ends the open question, if there is one.
func (q *Inquiry[T]) Answer(value T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.last = value
	if q.answered != nil {
		close(q.answered)
		q.answered = nil
	}
}
