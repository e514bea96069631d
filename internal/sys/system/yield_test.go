package system

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyABusyGoroutineYieldsAndOnlyOncePerInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for pause, want := range map[time.Duration]int{yieldInterval / 4: 25, yieldInterval: 100, yieldIdle: 0} {
			p, yields := Yielder{last: time.Now()}, 0
			for range 100 {
				time.Sleep(pause)
				p.yieldWith(func() { yields++ })
			}
			if yields != want {
				t.Errorf("100 calls after pauses of %v yielded %d times, want %d", pause, yields, want)
			}
		}
	})
}
