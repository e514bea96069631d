package testbed

import (
	"sync"
	"time"
)

// Operation is a kind of access to a volume.
type Operation int

// The operations that can hang.
const (
	Syncs        Operation = iota // of files, such as the log
	Transactions                  // of the database
	Statistics                    // of the free space
	operations
)

// Hang blocks operations until resume is called, which the test must do before it stops the volume's nodes.
// The simulated clock stands still while another goroutine waits for a sync.Mutex that a blocked one holds.
func (v *Volume) Hang(which ...Operation) (resume func()) {
	resumed := make(chan struct{})
	for _, op := range which {
		v.hung[op].Store(&resumed)
	}
	return sync.OnceFunc(func() { close(resumed) })
}

// Slow sets the time that each sync and transaction takes. As with Hang, a mutex can stop the clock.
func (v *Volume) Slow(d time.Duration) { v.latency.Store(int64(d)) }

// await returns when an operation does not hang.
func (v *Volume) await(op Operation) {
	if op != Statistics {
		time.Sleep(time.Duration(v.latency.Load()))
	}
	if resumed := v.hung[op].Load(); resumed != nil {
		<-*resumed
	}
}
