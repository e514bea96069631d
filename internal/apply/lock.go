package apply

import (
	"context"
	"math"

	"golang.org/x/sync/semaphore"
)

// machineLock is like a sync.RWMutex. A machine can hold it for any time, so a reader
// may give up, and a wait does not stop the clock of testing/synctest.
type machineLock struct{ shares *semaphore.Weighted }

// allShares is what a writer takes. A reader takes one.
const allShares = math.MaxInt32

func newMachineLock() machineLock { return machineLock{semaphore.NewWeighted(allShares)} }

func (l machineLock) Lock() {
	_ = l.shares.Acquire(context.Background(), allShares) // it fails only if its context ends
}

func (l machineLock) Unlock()                         { l.shares.Release(allShares) }
func (l machineLock) TryRLock() bool                  { return l.shares.TryAcquire(1) }
func (l machineLock) RLock(ctx context.Context) error { return l.shares.Acquire(ctx, 1) }
func (l machineLock) RUnlock()                        { l.shares.Release(1) }
