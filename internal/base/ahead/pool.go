package ahead

import (
	"runtime"
	"sync"
)

// maxProcessors bounds the memory of work that has a buffer for each processor.
const maxProcessors = 16

// Processors returns the number of processors for which to size work that clients wait for.
// Use it or [Workers] in place of GOMAXPROCS, so that memory does not grow with the machine (rule 8).
func Processors() int { return min(runtime.GOMAXPROCS(0), maxProcessors) }

// maxWorkers bounds the memory of the compressors. Four of them keep up with a disk that writes 1 GB per second.
const maxWorkers = 4

// Workers returns the number of goroutines that a Pool uses at most. They leave one processor
// free, because Go's scheduler would otherwise notice a message only every 10 ms.
func Workers() int { return min(max(Processors()-1, 1), maxWorkers) }

// Pool begins work in the order of its arrival. It has goroutines only while it has work. The zero value is ready to use.
type Pool struct {
	mu      sync.Mutex
	waiting []func()
	workers int
}

// Result returns the result of some work. It waits for the work, or does it if no goroutine has begun it.
type Result[T any] func() (T, error)

// Start adds work to a pool. With a nil pool, the work is done only when its result is needed.
func Start[T any](p *Pool, work func() (T, error)) Result[T] {
	result := sync.OnceValues(work)
	if p != nil {
		p.add(func() { _, _ = result() })
	}
	return result
}

func (p *Pool) add(work func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = append(p.waiting, work)
	if p.workers < Workers() {
		p.workers++
		go func() {
			for work := p.take(); work != nil; work = p.take() {
				work()
			}
		}()
	}
}

// take returns the oldest work. If there is none, it returns nil, and the worker must end.
func (p *Pool) take() func() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) == 0 {
		p.workers--
		return nil
	}
	work := p.waiting[0]
	p.waiting[0] = nil // releases its memory
	p.waiting = p.waiting[1:]
	return work
}
