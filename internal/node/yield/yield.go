package yield

import (
	"runtime"
	"time"
)

const (
	// interval is the least time between two yields. It is well below the runtime's time slice of 10 ms.
	interval = 3 * time.Millisecond
	// idle is the time without a yield after which the goroutine must have been waiting. A yield
	// may wake another thread, and one for each heartbeat would double the CPU time of an idle node.
	idle = 20 * time.Millisecond
)

// Periodic yields for one goroutine. The zero value is ready to use.
type Periodic struct {
	last time.Time // when the last yield or idle time ended
}

// Yield yields the processor, unless it has done so within the last few milliseconds, or the goroutine was idle.
func (p *Periodic) Yield() { p.yieldWith(runtime.Gosched) }

func (p *Periodic) yieldWith(yield func()) {
	since := time.Since(p.last)
	if since < interval {
		return
	}
	if since < idle {
		yield()
	}
	p.last = time.Now()
}
