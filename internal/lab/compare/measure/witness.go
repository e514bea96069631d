package measure

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/vfs"
)

// witnessPause is the time for which a witness sleeps between two samples.
const witnessPause = 20 * time.Millisecond

// Delays are what a Witness recorded in one interval. A sync or a late timer counts in each interval that it overlaps.
type Delays struct {
	Withheld time.Duration `json:"withheld_ns"`     // CPU time that the hypervisor withheld, of all processors together
	Late     time.Duration `json:"timer_late_ns"`   // the longest time for which the witness's timer was late
	Sync     time.Duration `json:"slowest_sync_ns"` // the slowest overwrite and sync of one block
}

// Witness records the delays of the machine beside a measured system, without using that system.
type Witness struct {
	File      vfs.File                // on the disk of the system; its first block is overwritten
	CPUTime   func() (CPUTime, error) // ReadCPUTime, except in tests
	Interval  time.Duration
	Intervals int // how many are recorded
}

// Start starts the first interval. The caller must call stop, which returns the delays of each interval.
func (w Witness) Start() (stop func() ([]Delays, error), err error) {
	// The first write allocates the block, so that no timed sync has to update the file's metadata.
	if err := w.overwrite(); err != nil {
		return nil, err
	}
	before, err := w.CPUTime()
	if err != nil {
		return nil, err
	}
	all := make([]Delays, w.Intervals)
	begin := time.Now()
	index := func(t time.Time) int { return int(t.Sub(begin) / w.Interval) }
	ctx, cancel := context.WithCancel(context.Background())
	// With a single loop, a pause of the machine during a sync would look like a slow disk.
	// The two loops write different fields of all, so they need no lock.
	var loops errgroup.Group
	loops.Go(func() error {
		for ; ctx.Err() == nil; time.Sleep(witnessPause) {
			started := time.Now()
			if err := w.overwrite(); err != nil {
				return err
			}
			now := time.Now()
			for i := index(started); i <= index(now) && i < len(all); i++ {
				all[i].Sync = max(all[i].Sync, now.Sub(started))
			}
		}
		return nil
	})
	loops.Go(func() error {
		for due := begin.Add(witnessPause); ctx.Err() == nil; {
			time.Sleep(time.Until(due))
			cpu, err := w.CPUTime()
			if err != nil {
				return err
			}
			now := time.Now()
			for i := index(due); i <= index(now) && i < len(all); i++ {
				all[i].Late = max(all[i].Late, now.Sub(due))
			}
			// The kernel reports withheld time only afterwards, so it belongs to the start of the wait.
			if i := index(due); i < len(all) {
				all[i].Withheld += cpu.Stolen - before.Stolen
			}
			before = cpu
			due = now.Add(witnessPause)
		}
		return nil
	})
	return func() ([]Delays, error) {
		cancel()
		return all, loops.Wait()
	}, nil
}

// overwrite writes and syncs the first block of the file.
func (w Witness) overwrite() error {
	_, err := w.File.WriteAt(make([]byte, 4096), 0)
	if err == nil {
		err = w.File.Sync()
	}
	if err != nil {
		return fmt.Errorf("write the file of the witness: %w", err)
	}
	return nil
}
