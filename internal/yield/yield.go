package yield

import (
	"runtime"
	"time"
)

// interval is the least time between two yields. It is well below the runtime's time slice of 10 ms.
const interval = 3 * time.Millisecond

// Periodic yields for one goroutine. The zero value is ready to use.
type Periodic struct {
	last time.Time // when the last yield ended
}

// Yield yields the processor, unless it has done so within the last few milliseconds.
func (p *Periodic) Yield() {
	if time.Since(p.last) >= interval {
		runtime.Gosched()
		p.last = time.Now()
	}
}
