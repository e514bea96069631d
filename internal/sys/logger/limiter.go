package logger

import (
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// limiterInterval is the minimum interval between two messages of a Limiter.
const limiterInterval = time.Second

// Limiter limits log messages that clients can cause to one per second. The zero value is ready for use.
type Limiter struct {
	mu   sync.Mutex
	last time.Time
	kept int // number of messages suppressed since last
}

// Warn logs a warning with the number of those that were suppressed before it, or suppresses it.
func (l *Limiter) Warn(log hclog.Logger, message string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if !l.last.IsZero() && now.Sub(l.last) < limiterInterval {
		l.kept++
		return
	}
	log.Warn(message, append(args, "others_not_logged", l.kept)...)
	l.last = now
	l.kept = 0
}
