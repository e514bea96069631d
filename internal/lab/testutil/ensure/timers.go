package ensure

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// NoExpiredTimer checks a wait whose time is already over: it must return at once, and without a timer.
//
// Go's race detector has one context for all timers of a synctest bubble, and can crash the program
// if two goroutines receive from expired timers at the same moment. NoExpiredTimer provokes that
// by calling wait in many goroutines, so it finds a timer only with -race and several processors.
func NoExpiredTimer(t *testing.T, wait func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var waiters sync.WaitGroup
		for range 8 {
			waiters.Go(func() {
				for range 2000 {
					wait(t)
				}
			})
		}
		waiters.Wait()
		if took := time.Since(began); took != 0 {
			t.Errorf("the waits took %v of simulated time", took)
		}
	})
}
