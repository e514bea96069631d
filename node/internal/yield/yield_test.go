package yield

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// othersRan calls Yield several times, with a pause before each call. It returns
// how often another goroutine got the only processor during the call.
func othersRan(calls int, pause time.Duration) (n int) {
	p := Periodic{last: time.Now()}
	for range calls {
		time.Sleep(pause)
		ran := make(chan struct{})
		go close(ran)
		p.Yield()
		select {
		case <-ran:
			n++
		default:
			<-ran
		}
	}
	return n
}

func TestOnlyABusyGoroutineYieldsAndOnlyOncePerInterval(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		for pause, want := range map[time.Duration]int{interval / 4: 25, interval: 100, idle: 0} {
			// The scheduler sometimes picks the yielding goroutine again, or preempts it.
			if got := othersRan(100, pause); got < want-15 || got > want+15 {
				t.Errorf("100 calls after pauses of %v yielded %d times, want about %d", pause, got, want)
			}
		}
	})
}
