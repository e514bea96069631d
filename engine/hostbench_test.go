package engine

import (
	"fmt"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"
)

// BenchmarkIdleGroups reports what a node of an idle group costs: its share of memory,
// goroutines and CPU time, where 1e9 cpu-ns/s would be a whole processor. All three nodes
// of each group run in this process.
func BenchmarkIdleGroups(b *testing.B) {
	const groups, watched = 1000, time.Minute
	hosts := startHostsAt(b, realAddresses(b, 3), true)
	memory, goroutines := memoryInUse(), runtime.NumGoroutine()
	for i := range groups {
		nodes := startGroup(b, hosts, fmt.Sprintf("g%d", i))
		if _, err := nodes[0].Propose(b.Context(), []byte("first")); err != nil {
			b.Fatal(err)
		}
	}
	time.Sleep(5 * time.Second) // until all sleep
	for b.Loop() {
		before := cpuTime(b)
		time.Sleep(watched)
		b.ReportMetric(float64(cpuTime(b)-before)/watched.Seconds(), "cpu-ns/s")
	}
	b.ReportMetric(float64(memoryInUse()-memory)/(3*groups), "B/node")
	b.ReportMetric(float64(runtime.NumGoroutine()-goroutines)/(3*groups), "goroutines/node")
}

func memoryInUse() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapInuse + m.StackInuse)
}

func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkBusyGroups shows whether groups hold each other up. Each has one command in flight, so it waits for
// the disk and the other hosts most of the time. Others use that time, and a command of many groups takes less.
func BenchmarkBusyGroups(b *testing.B) {
	for _, c := range []struct {
		groups  int
		journal bool
	}{{1, false}, {1, true}, {16, false}, {16, true}} {
		b.Run(fmt.Sprintf("groups=%d/journal=%t", c.groups, c.journal), func(b *testing.B) {
			count, hosts := c.groups, startHostsAt(b, realAddresses(b, 3), c.journal)
			var groups [][]*testNode
			for i := range count {
				groups = append(groups, startGroup(b, hosts, fmt.Sprintf("g%d", i)))
				if _, err := groups[i][0].Propose(b.Context(), []byte("first")); err != nil {
					b.Fatal(err)
				}
			}
			b.ResetTimer()
			var all sync.WaitGroup
			for i, nodes := range groups {
				all.Go(func() {
					for n := i; n < b.N; n += count {
						if _, err := nodes[0].Propose(b.Context(), []byte("x")); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			all.Wait()
			b.StopTimer()
		})
	}
}
