package system

import (
	"runtime"
	"time"
)

const (
	// yieldInterval is the least time between two yields. It is well below the runtime's time slice of 10 ms.
	yieldInterval = 3 * time.Millisecond
	// yieldIdle is the time without a yield after which the goroutine must have been waiting. A yield
	// may wake another thread, and one for each heartbeat would double the CPU time of an idle node.
	yieldIdle = 20 * time.Millisecond
)

// Yielder yields for one goroutine. The zero value is ready to use.
type Yielder struct {
	last time.Time // when the last yield or idle time ended
}

// Yield yields the processor, unless it has done so within the last few milliseconds, or the goroutine was idle.
func (p *Yielder) Yield() { p.yieldWith(runtime.Gosched) }

func (p *Yielder) yieldWith(yield func()) {
	since := time.Since(p.last)
	if since < yieldInterval {
		return
	}
	if since < yieldIdle {
		yield()
	}
	p.last = time.Now()
}
