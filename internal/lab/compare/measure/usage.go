package measure

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"paxos/internal/lab/local/process"
	"paxos/internal/sys/system"
)

// Of returns the total resource usage of processes. The peaks are those since ResetPeaks.
func Of(all []*process.Process) (sum process.Usage, err error) {
	for _, p := range all {
		u, err := p.Usage()
		if err != nil {
			return sum, err
		}
		sum.CPU += u.CPU
		sum.PeakRSS += u.PeakRSS
		sum.Written += u.Written
		sum.RSS += u.RSS
		sum.RSSAnon += u.RSSAnon
	}
	return sum, nil
}

// preciseCPU returns the CPU time of a process in nanoseconds. That of Of counts ticks of 10 ms.
func preciseCPU(pid int) (time.Duration, error) {
	const schedulerClock = 2
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|schedulerClock), &t); err != nil { // the id of clock_getcpuclockid(3)
		return 0, fmt.Errorf("read the CPU time of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}

// ResetPeaks resets the peak memory of each process to its current memory.
func ResetPeaks(all []*process.Process) error {
	for _, p := range all {
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", p.Pid()), []byte("5"), 0); err != nil {
			return fmt.Errorf("reset the peak of %s's memory: %w", p, err)
		}
	}
	return nil
}

// idleness is the most that processes may use during a window of time, and still count as idle.
type idleness struct {
	window time.Duration
	cores  float64 // CPU time per time
	bytes  int64   // written to files and sockets
}

// settled is the idleness after a short phase of load.
var settled = idleness{window: 100 * time.Millisecond, cores: 0.1, bytes: 256 << 10}

// atRest returns the idleness of processes without background work. It allows for heartbeats, and for
// a scrubber, which only reads. A paced compaction can use as little CPU time, but its writes reveal it.
func atRest(processes int, window time.Duration) idleness {
	return idleness{window: window, cores: 0.05 * float64(processes), bytes: 256 << 10}
}

// Settle waits until processes are idle, but not longer than most. Work that a
// system does after its answers, like compaction, is part of its operations.
func Settle(all []*process.Process, most time.Duration) error {
	_, err := settled.await(context.Background(), all, most)
	return err
}

// awaitRest waits until processes have had no background work for a whole window, and reports whether that
// happened within most. Unlike Settle, it does not take a pause of that work for its end, if the window is longer.
func awaitRest(ctx context.Context, all []*process.Process, window, most time.Duration) (bool, error) {
	return atRest(len(all), window).await(ctx, all, most)
}

// await reports whether processes became idle within most.
func (i idleness) await(ctx context.Context, all []*process.Process, most time.Duration) (bool, error) {
	for end := time.Now().Add(most); time.Now().Before(end); {
		before, err := Of(all)
		if err != nil {
			return false, err
		}
		if err := system.Sleep(ctx, i.window); err != nil {
			return false, err
		}
		after, err := Of(all)
		if err != nil {
			return false, err
		}
		if i.holds(before, after) {
			return true, nil
		}
	}
	return false, nil
}

// holds reports whether processes were idle between two usages that are a window apart.
func (i idleness) holds(before, after process.Usage) bool {
	return float64(after.CPU-before.CPU) <= i.cores*float64(i.window) && after.Written-before.Written < i.bytes
}

// CPUTime is the time of all processors since the system started.
type CPUTime struct {
	Used   time.Duration // by this machine
	Stolen time.Duration // wanted by this machine, but given to others by its hypervisor
}

// ReadCPUTime returns the current CPUTime.
func ReadCPUTime() (CPUTime, error) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return CPUTime{}, err
	}
	stat, err := proc.Stat()
	return cpuTimeOf(stat.CPUTotal), err
}

func cpuTimeOf(c procfs.CPUStat) CPUTime {
	seconds := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
	return CPUTime{Used: seconds(c.User + c.Nice + c.System + c.IRQ + c.SoftIRQ), Stolen: seconds(c.Steal)}
}

// StolenSince returns the share of the wanted time that was stolen since an earlier moment.
func (t CPUTime) StolenSince(earlier CPUTime) float64 {
	stolen := t.Stolen - earlier.Stolen
	return float64(stolen) / float64(max(stolen+t.Used-earlier.Used, 1))
}
