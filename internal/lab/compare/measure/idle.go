package measure

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/procfs"

	"paxos/internal/lab/compare/system"
	"paxos/internal/lab/local/process"
	sys "paxos/internal/sys/system"
)

// idleWindows is the number of measurements of each system at rest.
const idleWindows = 5

// Idle is what the replicas of a system used together, during a window without load.
type Idle struct {
	Cores    float64 // CPU time per time
	Switches float64 // context switches per second
}

// idle waits until all systems are at rest, and measures them side by side.
func (j *job) idle(ctx context.Context, running []*system.Running) error {
	if j.IdleWindow == 0 {
		return nil
	}
	for _, r := range running {
		j.progress("waiting for the rest of " + r.Name)
		if rests, err := awaitRest(ctx, r.Replicas, min(restWindow, j.IdleWindow), restMost); err != nil {
			return err
		} else if !rests {
			return fmt.Errorf("%s is not at rest after %s", r.Name, restMost)
		}
	}
	j.progress("at rest")
	last := make([]activity, len(running))
	for window := range idleWindows + 1 {
		if window > 0 {
			if err := sys.Sleep(ctx, j.IdleWindow); err != nil {
				return err
			}
		}
		for i, r := range running {
			now, err := activityOf(r.Replicas)
			if err != nil {
				return fmt.Errorf("%s at rest: %w", r.Name, err)
			}
			if info := j.info(r.Name); window > 0 {
				info.Idle = append(info.Idle, now.since(last[i]))
			}
			last[i] = now
		}
	}
	return nil
}

// activity is what processes have used from their start until a moment.
type activity struct {
	at       time.Time
	cpu      time.Duration
	switches int64 // of the threads that exist; Go keeps its threads
}

func activityOf(all []*process.Process) (activity, error) {
	a := activity{at: time.Now()}
	for _, p := range all {
		cpu, err := preciseCPU(p.Pid())
		if err != nil {
			return a, err
		}
		a.cpu += cpu
		threads, err := procfs.AllThreads(p.Pid())
		if err != nil {
			return a, err
		}
		for _, thread := range threads {
			status, _ := thread.NewStatus() // zero if the thread has just ended
			a.switches += int64(status.TotalCtxtSwitches())
		}
	}
	return a, nil
}

func (a activity) since(earlier activity) Idle {
	seconds := a.at.Sub(earlier.at).Seconds()
	return Idle{Cores: (a.cpu - earlier.cpu).Seconds() / seconds, Switches: float64(a.switches-earlier.switches) / seconds}
}
