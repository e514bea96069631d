package compare

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"paxos/bench/measure"
	"paxos/bench/system"
	"paxos/internal/bench"
	"paxos/internal/local/process"
)

// Options configures a comparison.
type Options struct {
	Dir      string // directory for all data, on a disk; default: TMPDIR or /var/tmp
	Systems  []system.System
	Payloads []int         // bytes
	InFlight []int         // concurrent operations
	Rounds   int           // 0: only fail-over
	Kills    int           // of each system's leader; 0: no fail-over
	Phase    time.Duration // measured part of a phase
	Warmup   time.Duration // part of a phase before it, not measured
	// Progress is called with a description of each step.
	Progress func(string)
}

// comparison is the state of one run.
type comparison struct {
	Options
	dir     string // directory of all data
	running []*system.Running
	raw     Raw
}

// Run runs the comparison. It stops all its processes and removes all its files before it returns.
func Run(ctx context.Context, o Options) (_ Raw, err error) {
	dir, err := bench.TempDir(o.Dir)
	if err != nil {
		return Raw{}, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	c := comparison{Options: o, dir: dir, raw: Raw{
		Started: time.Now(), CPUs: runtime.NumCPU(), Rounds: o.Rounds,
		Phase: o.Phase, Warmup: o.Warmup, Payloads: o.Payloads, InFlight: o.InFlight,
	}}
	h, err := c.build(ctx)
	if err != nil {
		return c.raw, err
	}
	if o.Rounds > 0 {
		if err := c.rounds(ctx, h); err != nil {
			return c.raw, err
		}
	}
	return c.raw, c.failOvers(ctx, h)
}

// rounds measures all systems while they run side by side.
func (c *comparison) rounds(ctx context.Context, h system.Host) error {
	for _, s := range c.Systems {
		c.Progress("starting " + s.Name)
		r, err := s.Start(ctx, h)
		if err != nil {
			return err
		}
		defer r.Close()
		c.running = append(c.running, r)
		if err := measure.Settle(r.Processes(), settleMost); err != nil {
			return err
		}
	}
	before, err := measure.ReadTicks()
	if err != nil {
		return err
	}
	for round := range c.Rounds {
		if err := c.round(ctx, round); err != nil {
			return err
		}
	}
	after, err := measure.ReadTicks()
	if err != nil {
		return err
	}
	c.raw.Stolen = after.StolenSince(before)
	return c.idle(ctx)
}

// build builds the programs of all systems.
func (c *comparison) build(ctx context.Context) (h system.Host, err error) {
	c.Progress("building the programs")
	h = system.Host{Dir: c.dir, Programs: filepath.Join(c.dir, "programs")}
	if err := build(ctx, h.Programs, system.Packages(c.Systems)); err != nil {
		return h, err
	}
	for _, s := range c.Systems {
		c.raw.Systems = append(c.raw.Systems, SystemInfo{Name: s.Name, Ours: s.Kind == system.Ours, Bare: s.Kind == system.Bare, What: s.What})
	}
	c.raw.FsyncP50, err = bench.Fdatasync(c.dir, 1)
	return h, err
}

// round runs each phase once on each system. Each round starts with a different system.
func (c *comparison) round(ctx context.Context, round int) error {
	for _, payload := range c.Payloads {
		for _, inFlight := range c.InFlight {
			for i := range c.running {
				at := (i + round) % len(c.running)
				c.Progress(fmt.Sprintf("round %d of %d: %s, %d bytes, %d in flight", round+1, c.Rounds, c.running[at].Name, payload, inFlight))
				s, err := c.measured(ctx, at, payload, inFlight)
				if err != nil {
					return err
				}
				s.Round = round
				c.raw.Samples = append(c.raw.Samples, s)
			}
		}
	}
	return nil
}

// idleTime is how long the idle systems are measured.
const idleTime = 2 * time.Second

// idle measures what every system uses while there is no load.
func (c *comparison) idle(ctx context.Context) error {
	c.Progress("all idle")
	var before []process.Usage
	for _, r := range c.running {
		u, err := measure.Of(r.Processes())
		if err != nil {
			return err
		}
		before = append(before, u)
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(idleTime):
	}
	for i, r := range c.running {
		u, err := measure.Of(r.Processes())
		if err != nil {
			return err
		}
		c.raw.Systems[i].Idle = (u.CPU - before[i].CPU).Seconds() / idleTime.Seconds()
	}
	return nil
}

// failOvers kills the leader of each system Kills times. Each
// time the system is started again, and no other system runs.
func (c *comparison) failOvers(ctx context.Context, h system.Host) error {
	h.Spare = true
	for kill := range c.Kills {
		for i, s := range c.Systems {
			if s.Kind == system.Bare {
				continue // it has no other leader
			}
			c.Progress(fmt.Sprintf("kill %d of %d: %s", kill+1, c.Kills, s.Name))
			took, err := failOver(ctx, s, h)
			if err != nil {
				return fmt.Errorf("fail-over of %s: %w", s.Name, err)
			}
			c.raw.Systems[i].FailOvers = append(c.raw.Systems[i].FailOvers, took)
		}
	}
	return nil
}

func failOver(ctx context.Context, s system.System, h system.Host) (time.Duration, error) {
	r, err := s.Start(ctx, h)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	return r.FailOver(ctx)
}
