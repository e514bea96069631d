package system

import (
	"context"
	"time"
)

// Sleep waits for d, or until ctx ends, and then returns the cause of that end.
// It returns nil if d has passed first.
func Sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return context.Cause(ctx) // see ensure.NoExpiredTimer
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
