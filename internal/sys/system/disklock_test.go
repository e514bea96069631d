package system

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyReadersShareTheLockAndTimePassesForWaiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const arrivals = "rrwwr"
		var m DiskRWMutex
		var all sync.WaitGroup
		began := time.Now()
		waited := make([]float64, len(arrivals))
		for i, kind := range arrivals {
			all.Go(func() {
				if kind == 'r' {
					m.RLock()
					defer m.RUnlock()
				} else {
					m.Lock()
					defer m.Unlock()
				}
				waited[i] = time.Since(began).Seconds()
				time.Sleep(time.Second)
			})
			synctest.Wait()
		}
		all.Wait()
		if want := []float64{0, 0, 1, 2, 3}; !slices.Equal(waited, want) {
			t.Errorf("%s waited for %v s, want %v", arrivals, waited, want)
		}
	})
}
