package yield

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// letsOthersRun reports whether another goroutine gets the only processor during a few calls of Yield.
func letsOthersRun(p *Periodic, pause time.Duration) bool {
	for range 3 { // the scheduler sometimes picks the yielding goroutine again
		time.Sleep(pause)
		ran := make(chan struct{})
		go close(ran)
		p.Yield()
		select {
		case <-ran:
			return true
		default:
			<-ran
		}
	}
	return false
}

func TestYieldYieldsOncePerInterval(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		var p Periodic
		if !letsOthersRun(&p, interval) {
			t.Error("Yield did not yield after the interval")
		}
		last := p.last
		time.Sleep(interval - 1)
		if p.Yield(); !p.last.Equal(last) {
			t.Error("Yield yielded twice within the interval")
		}
	})
}
