package measure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"paxos/internal/lab/bench"
	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/system"
	"paxos/internal/lab/local/process"
	sys "paxos/internal/sys/system"
	"paxos/internal/sys/terminal"
	"paxos/vfs"
)

// Interval is the time between two points of a Timeline.
const Interval = time.Second

// leastFree is the disk space at which a long run fails. It exceeds what a system writes in several intervals.
const leastFree = 2 << 30

// LongRun is a single phase on a fresh cluster, while no other system runs.
type LongRun struct {
	System   string `json:"system"`
	Load     Load   `json:"load"`
	MaxBytes uint64 `json:"retention_max_bytes,omitempty"` // of the retention policy; 0: no policy
}

// String describes the run's policy for a reader.
func (l LongRun) String() string {
	if l.MaxBytes == 0 {
		return "no policy"
	}
	return "a policy of " + terminal.Number(l.MaxBytes/1e6) + " MB"
}

// Timeline is the measurement of a LongRun.
type Timeline struct {
	LongRun
	Max    time.Duration `json:"max_ns"` // the longest latency
	Points []Point       `json:"points"` // one for each Interval
}

// Point is the measurement of one Interval. Memory and disk space are the
// totals of all replicas at the interval's end, in bytes.
type Point struct {
	PerSecond float64       `json:"per_second"`
	P99       time.Duration `json:"p99_ns"` // 0 if no operation ended
	Max       time.Duration `json:"max_ns"` // the longest latency of those that ended
	RSS       int64         `json:"rss"`
	Anon      int64         `json:"rss_anonymous"`
	Disk      int64         `json:"disk"`
	// Delays are zero if the report does not record them.
	Delays
}

// longRun adds a timeline to j.Raw. It removes the cluster's data before it returns.
func (j *job) longRun(ctx context.Context, l LongRun) error {
	j.progress(fmt.Sprintf("%s, %s, %s", l.System, l.Load, l))
	r, err := system.Named([]string{l.System})[0].Start(ctx, j.Host)
	if err != nil {
		return err
	}
	defer r.Close()
	if l.MaxBytes > 0 {
		if _, err := r.Run(ctx, load.Phase{Op: load.Retain, MaxBytes: l.MaxBytes}, system.Leader); err != nil {
			return fmt.Errorf("set the policy: %w", err)
		}
	}
	// The load is a single phase, because a stall at the border between two phases would count in neither.
	p := j.phaseOf(l.Load)
	p.Interval = Interval
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	go func() { fail(watchFree(ctx, j.Host.Dir)) }()
	path := filepath.Join(j.Host.Dir, "witness")
	file, err := vfs.OS{}.Create(path)
	if err != nil {
		return err
	}
	defer os.Remove(path)
	defer file.Close()
	stopWitness, err := Witness{File: file, CPUTime: ReadCPUTime, Interval: Interval, Intervals: int(p.Duration / Interval)}.Start()
	if err != nil {
		return err
	}
	stopSampling := bench.SampleUsage(bench.SampleOptions{Processes: func() []*process.Process { return r.Replicas }, Every: Interval, Stores: true})
	result, err := r.Run(ctx, p, l.Load.At)
	readings := stopSampling()
	delays, witnessErr := stopWitness()
	if err := errors.Join(err, witnessErr); err != nil {
		return err
	}
	t := Timeline{LongRun: l, Max: result.Max}
	for i, interval := range result.Intervals {
		point := Point{PerSecond: float64(interval.Operations) / Interval.Seconds(), P99: interval.P99, Max: interval.Max, Delays: delays[i]}
		end := readings[0].At.Add(time.Duration(i+1) * Interval)
		for _, f := range readings.Nearest(end).Each {
			point.RSS += f.RSS
			point.Anon += f.Anon
			point.Disk += f.Disk
		}
		t.Points = append(t.Points, point)
	}
	j.Raw.Timelines = append(j.Raw.Timelines, t)
	return r.Check()
}

// watchFree returns an error when the volume of dir is nearly full, or nil when ctx has ended.
func watchFree(ctx context.Context, dir string) error {
	for ; ctx.Err() == nil; time.Sleep(Interval) {
		if err := checkFree(dir, leastFree); err != nil {
			return err
		}
	}
	return nil
}

// checkFree returns an error if the volume of dir has less than least bytes free.
func checkFree(dir string, least int64) error {
	volume, err := sys.StatVolume(dir)
	if err != nil {
		return fmt.Errorf("read the free space of %s: %w", dir, err)
	}
	if volume.Free < least {
		return fmt.Errorf("disk of %s nearly full: %d MiB free; lower --duration or --list-mb, or choose another --data-dir", dir, volume.Free>>20)
	}
	return nil
}
