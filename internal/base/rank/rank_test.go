package rank

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyASlowStepBesideMoreUrgentWorkIsFollowedByARest(t *testing.T) {
	const slow = 100 * time.Millisecond
	for _, c := range []struct {
		pending, step Rank
		took, want    time.Duration
	}{
		{Writes, CatchUp, slow, slow},
		{Writes, Readers, slow, 3 * slow},
		{CatchUp, Program, slow, slow},
		{CatchUp, Readers, slow, 3 * slow},
		{Readers, Move, slow, 8 * slow},
		{Writes, Readers, time.Hour, longestRest},
		{Writes, Readers, slowStep - 1, 0},
		{Readers, Readers, slow, 0},
		{Readers, CatchUp, slow, 0},
	} {
		o := NewOrder(time.Now)
		o.Enter(c.pending)
		if got := o.Rest(c.step, c.took); got != c.want {
			t.Errorf("%+v: a rest of %v", c, got)
		}
		o.Leave(c.pending)
		if got := o.Rest(c.step, c.took); got != 0 {
			t.Errorf("%+v: a rest of %v after the other work has ended", c, got)
		}
	}
}

// crowd lets 100 readers read five times each, and returns the most reads that began together, and the duration.
func crowd(o *Order, each time.Duration) (most int64, took time.Duration) {
	var running atomic.Int64
	var mu sync.Mutex
	var readers sync.WaitGroup
	began := time.Now()
	for range 100 {
		readers.Go(func() {
			for range 5 {
				end := o.BeginRead(Readers)
				n := running.Add(1)
				mu.Lock()
				most = max(most, n)
				mu.Unlock()
				time.Sleep(each)
				running.Add(-1)
				end()
				end()
			}
		})
	}
	readers.Wait()
	return most, time.Since(began)
}

func TestReadsRunTogetherUnlessTheyDelayWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := NewOrder(time.Now)
		if most, _ := crowd(o, slowStep); most != maxReads {
			t.Errorf("%d slow reads at a time without writes", most)
		}
		o.Enter(Writes)
		if most, _ := crowd(o, slowStep/2); most != maxReads {
			t.Errorf("%d quick reads at a time beside writes", most)
		}

		// The writes never end, but all reads do.
		if _, took := crowd(o, slowStep); took < (500-2*maxReads)*4*slowStep {
			t.Errorf("500 slow reads beside writes took %v: more than a quarter of the disk's time", took)
		}
		if most, _ := crowd(o, time.Millisecond); most != 1 {
			t.Errorf("%d reads at a time right after a rest", most)
		}
		time.Sleep(singleFor)
		if most, _ := crowd(o, time.Millisecond); most != maxReads {
			t.Errorf("%d reads at a time after the disk has recovered", most)
		}
	})
}

func TestACatchUpDoesNotWaitForReadersButMakesThemRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := NewOrder(time.Now)
		for range maxReads {
			defer o.BeginRead(Readers)()
		}
		end := o.BeginRead(CatchUp)
		if o.Rest(Readers, slowStep) == 0 {
			t.Error("readers do not rest during a catch-up")
		}
		end()
		if o.Rest(Readers, slowStep) != 0 {
			t.Error("readers rest after it")
		}
	})
}

func TestAReadThatHangsLosesItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := NewOrder(time.Now)
		o.Enter(Writes)
		slow := o.BeginRead(Readers)
		time.Sleep(slowStep)
		slow()
		defer o.BeginRead(Readers)()
		began := time.Now()
		o.BeginRead(Readers)()
		if waited := time.Since(began); waited != longestTurn {
			t.Errorf("the next read waited for %v", waited)
		}
	})
}
