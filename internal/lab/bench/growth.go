package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/lab/local/cluster"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
	"paxos/internal/sys/terminal"
	"paxos/server/listclient"
)

// GrowthOptions configures RunGrowth, which measures whether the cost of a command grows.
type GrowthOptions struct {
	Dir      string   // parent of the temporary directory; default: see TempDir
	Clusters []string // what is measured: GrowthRoles, GrowthServers
	InFlight int      // commands in flight
	Bytes    int      // payload size
	Commands uint64   // in the long run
	Every    uint64   // commands per sample
	Turns    int      // turns with a fresh cluster after a long run; half as many after others
	// Sessions lists the numbers of sessions to measure,
	// each in a separate run of SessionCommands commands.
	Sessions        []int
	SessionCommands uint64
	// Retention is the policy of all clusters; the zero value keeps everything.
	Retention listclient.Retention
	// MemoryLimit is process.Spec.MemoryLimit of all processes of the clusters.
	MemoryLimit uint64
	Status      *terminal.Status // shows the progress; may be nil

	newTestCluster func() growthCluster // replaces real clusters in tests
}

// GrowthReport is the result of RunGrowth: the cost of a
// command over a long run, and with many open sessions.
type GrowthReport struct {
	Started     time.Time            `json:"started"`
	InFlight    int                  `json:"in_flight"`
	Bytes       int                  `json:"bytes"`
	Retention   listclient.Retention `json:"retention,omitzero"`
	MemoryLimit uint64               `json:"memory_limit,omitempty"` // of each process, in bytes
	Long        []GrowthRun          `json:"long"`
	Sessions    []GrowthRun          `json:"sessions"`
}

// Kinds of clusters that RunGrowth measures.
const (
	GrowthRoles   = "roles"
	GrowthServers = "list servers"
)

// GrowthRun is one run on a fresh cluster.
type GrowthRun struct {
	What     string   `json:"what"` // GrowthRoles or GrowthServers
	Sessions int      `json:"sessions"`
	Commands uint64   `json:"commands"`
	Samples  []Sample `json:"samples"`
	// CPUGrowth is the CPU time per command in the last quarter of the run
	// divided by that in the first quarter. AnonGrowth is the same ratio for
	// anonymous memory. Both compare medians of the samples without the warm-up.
	CPUGrowth  float64 `json:"cpu_growth"`
	AnonGrowth float64 `json:"anon_growth"`
	// DiskGrowth is the same ratio for the largest store, and MostDisk its peak in bytes.
	DiskGrowth float64 `json:"disk_growth"`
	MostDisk   int64   `json:"most_disk"`
	// DataPerLimit is the size of the run's values divided by the memory limit, or 0 if there is none.
	DataPerLimit float64 `json:"data_per_limit,omitempty"`
	// BesideFresh is the CPU time per command after the run divided by that of a fresh
	// cluster. Both clusters are up and are measured in turn, so that other load on
	// the machine affects both. It is the median of Turns, or 0 if there are none.
	BesideFresh float64 `json:"cpu_beside_fresh,omitempty"`
	Turns       []Turn  `json:"turns,omitempty"`
}

// Turn is the CPU time per million commands, in seconds, in the measured and in a fresh cluster.
type Turn struct {
	Here  float64 `json:"here"`
	Fresh float64 `json:"fresh"`
}

// Sample is the measurement of a section of a run.
type Sample struct {
	Commands  uint64        `json:"commands"` // acknowledged since the start of the run
	PerSecond float64       `json:"per_second"`
	P50       time.Duration `json:"p50_ns"`
	P99       time.Duration `json:"p99_ns"`
	// CPUSecondsPerMillion is the CPU time of all processes per million commands.
	CPUSecondsPerMillion float64 `json:"cpu_seconds_per_million"`
	// Processes are the figures of each process at the end of the sample, by name.
	Processes map[string]UsageFigures `json:"processes"`
}

// Anon returns the anonymous memory of all processes, in bytes.
func (s *Sample) Anon() (sum int64) {
	for _, f := range s.Processes {
		sum += f.Anon
	}
	return sum
}

// RunGrowth measures the selected clusters one after another.
func RunGrowth(ctx context.Context, o GrowthOptions) (r GrowthReport, err error) {
	r = GrowthReport{Started: time.Now(), InFlight: o.InFlight, Bytes: o.Bytes, Retention: o.Retention, MemoryLimit: o.MemoryLimit}
	if o.Dir, err = TempDir(o.Dir); err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.Dir)) }()
	for _, what := range o.Clusters {
		run, err := o.one(ctx, what, 1, o.Commands, o.Turns)
		if err != nil {
			return r, err
		}
		r.Long = append(r.Long, run)
	}
	for _, what := range o.Clusters {
		for _, sessions := range o.Sessions {
			run, err := o.one(ctx, what, sessions, o.SessionCommands, (o.Turns+1)/2)
			if err != nil {
				return r, err
			}
			r.Sessions = append(r.Sessions, run)
		}
	}
	return r, nil
}

// growthCluster is a cluster on which load can be generated repeatedly.
type growthCluster interface {
	// open opens the given number of sessions and leaves them idle.
	open(ctx context.Context, o *GrowthOptions, sessions int) error
	// load runs commands in one more session.
	load(ctx context.Context, o *GrowthOptions, commands uint64) ([]Result, Readings, error)
	// Check returns an error if a process has ended by itself.
	Check() error
	Stop() error
	Close()
}

// watch calls fail if a process of c ends by itself before ctx does. A load would not
// notice the end of one list server, and would retry for long after the end of a majority.
func watch(ctx context.Context, c growthCluster, fail context.CancelCauseFunc) {
	for ctx.Err() == nil {
		if err := c.Check(); err != nil {
			fail(err)
		}
		time.Sleep(sampleEvery)
	}
}

// start starts a cluster, and watches it until ctx ends.
func (o *GrowthOptions) start(ctx context.Context, what, dir string, fail context.CancelCauseFunc) (growthCluster, error) {
	if o.newTestCluster != nil {
		return o.newTestCluster(), nil
	}
	var c interface {
		growthCluster
		retain(context.Context, listclient.Retention) error
	}
	var err error
	if what == GrowthServers {
		c, err = startServers(ctx, servers.Options{Dir: dir, MemoryLimit: o.MemoryLimit}, 3)
	} else {
		c, err = startRoles(ctx, cluster.Options{Dir: dir, MemoryLimit: o.MemoryLimit})
	}
	if err != nil {
		return nil, err
	}
	go watch(ctx, c, fail)
	if o.Retention == (listclient.Retention{}) {
		return c, nil
	}
	if err := c.retain(ctx, o.Retention); err != nil {
		c.Close()
		return nil, fmt.Errorf("set the retention: %w", err)
	}
	return c, nil
}

// one runs commands on a fresh cluster with the given number
// of sessions, then alternates with a second fresh cluster.
func (o *GrowthOptions) one(ctx context.Context, what string, sessions int, commands uint64, turns int) (run GrowthRun, err error) {
	o.Status.Show("%s: %s, %s", what, terminal.Count(commands, "command", "commands"), terminal.Count(sessions, "session", "sessions"))
	limit := patience + time.Duration(commands+uint64(turns)*o.Every)*time.Millisecond
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("not done in %s", limit))
	defer cancel()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	defer func() {
		if cause := context.Cause(ctx); errors.Is(cause, process.ErrMemoryLimit) {
			err = cause // without the errors that follow from it
		}
		if err != nil {
			err = fmt.Errorf("%s, %d sessions: %w", what, sessions, err)
		}
	}()
	dir, err := os.MkdirTemp(o.Dir, "growth-")
	if err != nil {
		return run, err
	}
	g, err := o.start(ctx, what, filepath.Join(dir, "long"), fail)
	if err != nil {
		return run, err
	}
	defer g.Close()
	if err := g.open(ctx, o, sessions-1); err != nil {
		return run, err
	}
	results, readings, err := g.load(ctx, o, commands)
	if err != nil {
		return run, err
	}
	run = GrowthRun{What: what, Sessions: sessions, Commands: commands, Samples: samplesOf(results, readings)}
	run.CPUGrowth = growth(run.Samples, cpuOf)
	run.AnonGrowth = growth(run.Samples, func(s *Sample) float64 { return float64(s.Anon()) })
	run.DiskGrowth = growth(run.Samples, largestStore)
	run.DataPerLimit = ratio(float64(commands)*float64(o.Bytes), float64(o.MemoryLimit))
	for i := range run.Samples {
		run.MostDisk = max(run.MostDisk, int64(largestStore(&run.Samples[i])))
	}
	if turns > 0 {
		fresh, err := o.start(ctx, what, filepath.Join(dir, "fresh"), fail)
		if err != nil {
			return run, err
		}
		defer fresh.Close()
		if run.Turns, err = o.compareWithFresh(ctx, g, fresh, turns); err != nil {
			return run, err
		}
		run.BesideFresh = medianOf(run.Turns, func(t *Turn) float64 { return ratio(t.Here, t.Fresh) })
	}
	return run, errors.Join(g.Check(), g.Stop(), os.RemoveAll(dir))
}

func cpuOf(s *Sample) float64 { return s.CPUSecondsPerMillion }

// compareWithFresh measures here and a fresh cluster in turn. The first turn is warm-up.
func (o *GrowthOptions) compareWithFresh(ctx context.Context, here, fresh growthCluster, count int) (turns []Turn, err error) {
	clusters := [2]growthCluster{here, fresh}
	for i := range count + 1 {
		var cost [2]float64
		for n := range clusters {
			at := (i + n) % 2 // so that neither always goes first
			results, readings, err := clusters[at].load(ctx, o, o.Every)
			if err != nil {
				return nil, err
			}
			cost[at] = cpuPerMillion(readings, results[0])
		}
		turns = append(turns, Turn{Here: cost[0], Fresh: cost[1]})
	}
	return turns[1:], errors.Join(fresh.Check(), fresh.Stop())
}

// ratio returns 0 for an unknown ratio.
func ratio(of, to float64) float64 {
	if to == 0 {
		return 0
	}
	return of / to
}

// samplesOf combines the results of the load with the readings of the processes.
func samplesOf(results []Result, readings Readings) (all []Sample) {
	sum := uint64(0)
	for _, r := range results {
		sum += r.Values
		all = append(all, Sample{
			Commands: sum, PerSecond: r.PerSecond(), P50: r.P50, P99: r.P99,
			CPUSecondsPerMillion: cpuPerMillion(readings, r),
			Processes:            readings.Nearest(r.Ended).Each,
		})
	}
	return all
}

// growth returns the median of the last quarter of the samples divided by that of the
// first quarter. The first twentieth is dropped as warm-up. The result is 0 (unknown)
// with fewer than 4 remaining samples, or if the first quarter was too small to measure.
func growth(samples []Sample, figure func(*Sample) float64) float64 {
	samples = samples[(len(samples)+19)/20:]
	quarter := len(samples) / 4
	return ratio(medianOf(samples[len(samples)-quarter:], figure), medianOf(samples[:quarter], figure))
}

// medianOf returns the median of a figure.
func medianOf[T any](some []T, figure func(*T) float64) float64 {
	var all []float64
	for i := range some {
		all = append(all, figure(&some[i]))
	}
	return stats.Median(all)
}
