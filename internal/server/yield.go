package server

import (
	"os"
	"sync"
)

// Go's scheduler looks for connections with data only when a processor has nothing else to do, or else
// every 10 ms. Goroutines that wake each other never let that happen, and runtime.Gosched does not help.

// yieldPipe is the pipe of yieldToNetwork, for all servers of the process.
var yieldPipe struct {
	mu          sync.Mutex
	read, write *os.File // nil until the first use
}

// yieldToNetwork returns after the scheduler has run the goroutines that were
// ready, and has polled the network. It waits for a byte that only that poll can find.
func yieldToNetwork() {
	p := &yieldPipe
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.read == nil {
		var err error
		if p.read, p.write, err = os.Pipe(); err != nil {
			return // a later call may have more file descriptors
		}
	}
	// The goroutine runs when the read has found the pipe empty. A pipe that stays open does not fail.
	go func() { _, _ = p.write.Write([]byte{0}) }()
	_, _ = p.read.Read(make([]byte, 1))
}
