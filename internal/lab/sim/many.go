package sim

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// ManyOptions configure a series of runs.
type ManyOptions struct {
	// Run holds the options that all runs share. Seed and Trace are ignored.
	Run Options
	// From and To are the first and the last seed.
	From, To uint64
	// Workers is the number of concurrent runs; 0 means one.
	Workers int
	// KeepGoing runs all seeds. If false, no run starts after one has failed.
	KeepGoing bool
	// Each, if not nil, is called after each run, in the order in which they end.
	// Calls are not concurrent.
	Each func(*Result)

	run func(Options) *Result // nil: Run
}

// Many is the outcome of a series of runs.
type Many struct {
	Seeds     uint64        // number of completed runs
	Events    uint64        // of all runs
	Simulated time.Duration // of all runs
	Elapsed   time.Duration // wall-clock time
	Failures  []*Result     // the failed runs, by seed
	Slowest   *Result       // the run with the most events; nil: no runs
	Complete  bool          // all seeds were run
}

// First returns the failed run with the lowest seed, nil if there is none. The result does not
// depend on the number of workers, because seeds are started in order, and started runs are
// completed.
func (m *Many) First() *Result {
	if len(m.Failures) == 0 {
		return nil
	}
	return m.Failures[0]
}

// RunMany runs the seeds in order until all are done, one has failed, or ctx ends.
// Each run uses one thread.
func RunMany(ctx context.Context, o ManyOptions) (out Many) {
	if o.run == nil {
		o.run = Run
	}
	began := time.Now()
	var mu sync.Mutex // guards everything below
	next, stop := o.From, false
	out.Complete = o.From > o.To
	take := func() (seed uint64, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		if out.Complete || stop || ctx.Err() != nil {
			return 0, false
		}
		seed = next
		next++
		out.Complete = seed == o.To
		return seed, true
	}
	var workers sync.WaitGroup
	for range max(o.Workers, 1) {
		workers.Go(func() {
			for seed, ok := take(); ok; seed, ok = take() {
				one := o.Run
				one.Seed, one.Trace = seed, nil
				r := o.run(one)
				mu.Lock()
				out.add(r)
				stop = stop || r.Failure != nil && !o.KeepGoing
				if o.Each != nil {
					o.Each(r)
				}
				mu.Unlock()
			}
		})
	}
	workers.Wait()
	out.Elapsed = time.Since(began)
	return out
}

func (m *Many) add(r *Result) {
	m.Seeds++
	m.Events += uint64(r.Events)
	m.Simulated += r.Simulated
	if m.Slowest == nil || r.Events > m.Slowest.Events {
		m.Slowest = r
	}
	if r.Failure != nil {
		at, _ := slices.BinarySearchFunc(m.Failures, r.Seed, func(f *Result, seed uint64) int { return cmp.Compare(f.Seed, seed) })
		m.Failures = slices.Insert(m.Failures, at, r)
	}
}
