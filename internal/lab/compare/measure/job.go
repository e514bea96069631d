package measure

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"paxos/internal/lab/bench"
	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/system"
)

// job is the work of one child process.
type job struct {
	Part
	Host          system.Host
	Phase, Warmup time.Duration
	Raw           Raw // the measurements so far

	progress func(string)
	slow     map[systemLoad]time.Duration // latencies that need a longer phase
}

type systemLoad struct {
	system string
	load   Load
}

// RunJob is the child's side of [Run]. It reads a job from in, and writes the
// measurements to out. It calls progress with a description of each step.
func RunJob(ctx context.Context, in io.Reader, out io.Writer, progress func(string)) (err error) {
	j := job{slow: map[systemLoad]time.Duration{}}
	if err := json.NewDecoder(in).Decode(&j); err != nil {
		return fmt.Errorf("read the job: %w", err)
	}
	j.progress = func(what string) { progress(j.Condition.Name + ": " + what) }
	info := ConditionInfo{Condition: j.Condition, Phase: j.Phase, Warmup: j.Warmup, List: j.List}
	info.Congestion = system.Congestion()
	if info.FsyncP50, err = bench.Fdatasync(j.Host.Dir, 1); err != nil {
		return err
	}
	if info.RoundTripP50, err = RoundTrip(); err != nil {
		return err
	}
	before, err := ReadCPUTime()
	if err != nil {
		return err
	}
	if j.Clients.Rounds > 0 || slices.ContainsFunc(j.Series, func(s Series) bool { return s.Rounds > 0 }) {
		if err := j.rounds(ctx); err != nil {
			return err
		}
	}
	for _, l := range j.LongRuns {
		if err := j.longRun(ctx, l); err != nil {
			return fmt.Errorf("long run with %s: %w", l, err)
		}
	}
	if err := j.bulk(ctx); err != nil {
		return err
	}
	if err := j.logs(ctx); err != nil {
		return err
	}
	after, err := ReadCPUTime()
	if err != nil {
		return err
	}
	info.Stolen = after.StolenSince(before)
	j.Raw.Conditions = append(j.Raw.Conditions, info)
	if err := j.failOvers(ctx); err != nil {
		return err
	}
	return json.NewEncoder(out).Encode(j.Raw)
}

// rounds measures all systems while they run side by side.
func (j *job) rounds(ctx context.Context) error {
	h := j.Host
	h.Spare = j.List.Entries > 0 // for the readers beside appends
	var running []*system.Running
	for _, s := range systemsOf(j.Part) {
		j.progress("starting " + s.Name)
		r, err := s.Start(ctx, h)
		if err != nil {
			return err
		}
		defer r.Close()
		running = append(running, r)
		if err := j.fill(ctx, r); err != nil {
			return err
		}
		if err := Settle(r.Processes(), settleMost); err != nil {
			return err
		}
	}
	for _, series := range j.Series {
		for round := range series.Rounds {
			if err := j.round(ctx, running, series, round); err != nil {
				return err
			}
		}
	}
	if err := j.clients(ctx, running); err != nil {
		return err
	}
	return j.idle(ctx, running)
}

// fillPatience is the time limit of a fill, for each of its values.
const fillPatience = 2 * time.Millisecond

// phase returns a phase on all values of the list.
func (l List) phase(op load.Op) load.Phase {
	return load.Phase{Op: op, Entries: l.Entries, Bytes: l.Bytes, Values: l.Values, Duration: time.Duration(l.Entries) * fillPatience}
}

// fill appends the job's list to a system.
func (j *job) fill(ctx context.Context, r *system.Running) error {
	if j.List.Entries == 0 {
		return nil
	}
	j.progress("filling " + r.Name)
	if _, err := r.Run(ctx, j.List.phase(load.Fill), system.Leader); err != nil {
		return fmt.Errorf("fill the list: %w", err)
	}
	return nil
}

// round runs each trial once on each of its systems. Each round starts with a different system.
func (j *job) round(ctx context.Context, running []*system.Running, series Series, round int) error {
	overloaded := map[string]int{} // the rate with which a system did not keep up; higher ones are skipped
	for _, t := range series.Trials {
		for i := range running {
			r := running[(i+round)%len(running)]
			limit, limited := overloaded[r.Name]
			if !slices.Contains(t.Systems, r.Name) || !r.Supports(j.phaseOf(t.Load), t.Load.At) || limited && t.Load.Rate > limit {
				continue
			}
			j.progress(fmt.Sprintf("round %d of %d: %s, %s", round+1, series.Rounds, r.Name, t.Load))
			s, err := j.measured(ctx, r, t.Load)
			if err != nil {
				return err
			}
			if !s.KeptUp() {
				overloaded[r.Name] = t.Load.Rate
			}
			s.Round = round
			s.Rounds = series.Rounds
			j.Raw.Samples = append(j.Raw.Samples, s)
		}
	}
	return nil
}

// info returns the description of a system.
func (j *job) info(name string) *SystemInfo {
	return &j.Raw.Systems[slices.IndexFunc(j.Raw.Systems, func(s SystemInfo) bool { return s.Name == name })]
}

// failOvers kills the leader of each system Kills times. Each
// time the system is started again, and no other system runs.
func (j *job) failOvers(ctx context.Context) error {
	h := j.Host
	h.Spare = true
	for kill := range j.Kills {
		for _, s := range systemsOf(j.Part) {
			if s.Kind == system.Bare {
				continue // it has no other leader
			}
			j.progress(fmt.Sprintf("kill %d of %d: %s", kill+1, j.Kills, s.Name))
			took, err := failOver(ctx, s, h)
			if err != nil {
				return fmt.Errorf("fail-over of %s: %w", s.Name, err)
			}
			info := j.info(s.Name)
			info.FailOvers = append(info.FailOvers, took)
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
