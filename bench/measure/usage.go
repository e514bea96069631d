package measure

import (
	"fmt"
	"os"
	"time"

	"paxos/internal/lab/local/process"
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

// ResetPeaks resets the peak memory of each process to its current memory.
func ResetPeaks(all []*process.Process) error {
	for _, p := range all {
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", p.Pid()), []byte("5"), 0); err != nil {
			return fmt.Errorf("reset the peak of %s's memory: %w", p, err)
		}
	}
	return nil
}

// A system counts as idle if it uses less than settledCPU of one core, and writes less
// than settledBytes, during settleStep.
const (
	settledCPU   = 0.1
	settledBytes = 256 << 10
	settleStep   = 100 * time.Millisecond
)

// Settle waits until processes are idle, but not longer than most. Work that a
// system does after its answers, like compaction, is part of its operations.
func Settle(all []*process.Process, most time.Duration) error {
	for end := time.Now().Add(most); time.Now().Before(end); {
		before, err := Of(all)
		if err != nil {
			return err
		}
		time.Sleep(settleStep)
		after, err := Of(all)
		if err != nil {
			return err
		}
		if idle(before, after) {
			return nil
		}
	}
	return nil
}

// idle reports whether processes were idle between two usages that are settleStep apart.
func idle(before, after process.Usage) bool {
	return float64(after.CPU-before.CPU) <= settledCPU*float64(settleStep) && after.Written-before.Written < settledBytes
}

// Ticks is the time of all processors since the system started, in ticks of the kernel's clock.
type Ticks struct {
	Used   uint64 // by this machine
	Stolen uint64 // wanted by this machine, but given to others by its hypervisor
}

// ReadTicks returns the current Ticks.
func ReadTicks() (Ticks, error) {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return Ticks{}, err
	}
	return parseTicks(string(stat))
}

func parseTicks(stat string) (Ticks, error) {
	var user, nice, system, idle, ioWait, irq, softIRQ, steal uint64
	if _, err := fmt.Sscanf(stat, "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &ioWait, &irq, &softIRQ, &steal); err != nil {
		return Ticks{}, fmt.Errorf("read /proc/stat: %w", err)
	}
	return Ticks{Used: user + nice + system + irq + softIRQ, Stolen: steal}, nil
}

// StolenSince returns the share of the wanted time that was stolen since an earlier moment.
func (t Ticks) StolenSince(earlier Ticks) float64 {
	stolen := t.Stolen - earlier.Stolen
	return float64(stolen) / float64(max(stolen+t.Used-earlier.Used, 1))
}
