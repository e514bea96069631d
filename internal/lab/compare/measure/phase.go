package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/system"
	"paxos/internal/lab/local/process"
)

// settleMost is the maximum time to wait for a system to become idle after its phase.
const settleMost = 30 * time.Second

// tries is the maximum number of attempts at a phase, which fails if the leader is lost.
const tries = 3

// watchedConnections is the number of connections that take turns with the appends of a load.Watched.
const watchedConnections = 64

// phaseOf returns the phase for a load.
func (j *job) phaseOf(l Load) load.Phase {
	p := load.Phase{
		InFlight:  l.InFlight,
		Rate:      l.Rate,
		Bytes:     l.Payload,
		Warmup:    j.Warmup,
		Duration:  j.Phase,
		Op:        l.Op,
		Entries:   j.List.Entries,
		Local:     l.Local,
		Watchers:  l.Watchers,
		Replayers: l.Replayers,
	}
	switch {
	case l.Op == load.Watched:
		p.InFlight = watchedConnections
		// Its rate is low, and its result is a p99, which needs hundreds of samples.
		p.Duration = j.Phase * 5 / 3
	case l.Rate > 0:
		// Further arrivals wait in the generator, and that time counts. An overloaded system thus recovers soon.
		p.InFlight = max(l.Rate/8, 1024)
	}
	return p
}

// measured runs one phase, and repeats it if the leader was lost.
func (j *job) measured(ctx context.Context, r *system.Running, l Load) (Sample, error) {
	var errs []error
	for range tries {
		s, err := j.longEnough(ctx, r, l)
		if err == nil {
			return s, nil
		}
		errs = append(errs, err)
		if ctx.Err() != nil || r.Check() != nil || Settle(r.Processes(), settleMost) != nil {
			break
		}
		j.info(r.Name).Again++
	}
	return Sample{}, errors.Join(errs...)
}

// longEnough runs a phase. A closed loop whose operations take longer than the warm-up would be
// measured before its first answers, so it is run again, and from then on, with a longer phase.
func (j *job) longEnough(ctx context.Context, r *system.Running, l Load) (Sample, error) {
	p, key := j.phaseOf(l), systemLoad{r.Name, l}
	if _, known := j.slow[key]; !known {
		s, err := j.phase(ctx, r, l, p)
		if err != nil || l.Rate > 0 || s.Operations > 0 && s.P50 <= p.Warmup {
			return s, err
		}
		j.slow[key] = cmp.Or(s.P50, p.Warmup+p.Duration)
	}
	p.Warmup, p.Duration = j.slow[key]*3/2, max(p.Duration, 3*j.slow[key])
	s, err := j.phase(ctx, r, l, p)
	if err == nil && s.Operations == 0 {
		err = fmt.Errorf("%s, %s: nothing was acknowledged within %s", r.Name, l, p.Duration)
	}
	return s, err
}

// phase generates load, and measures the processes before and after.
func (j *job) phase(ctx context.Context, r *system.Running, l Load, p load.Phase) (s Sample, err error) {
	w, err := j.watch(r)
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, w.syncs.Close()) }()
	var result load.Result
	var shares []float64
	switch {
	case l.Everywhere:
		var each []load.Result
		each, err = r.RunEverywhere(ctx, p)
		result, shares = total(each)
	case l.Op == load.Watched:
		result, err = r.RunBesideReaders(ctx, p)
	default:
		result, err = r.Run(ctx, p, l.At)
	}
	if err != nil {
		return s, err
	}
	patience := settleMost
	if l.Rate > 0 && result.KeptUp() && l.Op != load.Watched {
		patience = 0 // it has no backlog, and no readers to clean up
	}
	if s, err = w.end(patience); err != nil {
		return s, err
	}
	s.Condition, s.System, s.Load, s.Result, s.Shares = j.Condition.Name, r.Name, l, result, shares
	return s, r.Check()
}

// total adds up the results of concurrent phases, and returns the
// share of each. Its latencies are those of the slowest phase.
func total(each []load.Result) (sum load.Result, shares []float64) {
	for _, r := range each {
		sum.Operations += r.Operations
		sum.All += r.All
		sum.Refused += r.Refused
		sum.Elapsed = r.Elapsed
		sum.P50 = max(sum.P50, r.P50)
		sum.P99 = max(sum.P99, r.P99)
		sum.Max = max(sum.Max, r.Max)
	}
	for _, r := range each {
		shares = append(shares, float64(r.Operations)/float64(max(sum.Operations, 1)))
	}
	return sum, shares
}

// usageWatch is the state of a system's processes before its phase.
type usageWatch struct {
	all, replicas []*process.Process
	before        process.Usage // of all
	dir           string        // directory of all data
	written       int64         // bytes written by its disk before
	syncs         *Syncs
}

// watch starts to measure a system.
func (j *job) watch(r *system.Running) (w usageWatch, err error) {
	w.all, w.replicas = r.Processes(), r.Replicas
	if err := ResetPeaks(w.all); err != nil {
		return w, err
	}
	if w.syncs, err = countSyncs(r); err != nil {
		return w, err
	}
	w.dir = j.Host.Dir
	if w.written, err = Written(w.dir); err != nil {
		return w, err
	}
	w.before, err = Of(w.all)
	return w, err
}

// end returns what the processes have used, once the system is idle again or patience has passed.
func (w usageWatch) end(patience time.Duration) (s Sample, err error) {
	warm, err := Of(w.replicas)
	if err != nil {
		return s, err
	}
	if err := Settle(w.all, patience); err != nil {
		return s, err
	}
	replicas, err := Of(w.replicas)
	if err != nil {
		return s, err
	}
	after, err := Of(w.all)
	if err != nil {
		return s, err
	}
	s.CPU, s.Anon = after.CPU-w.before.CPU, warm.RSSAnon
	s.PeakRSS, s.Client = replicas.PeakRSS, after.PeakRSS-replicas.PeakRSS
	written, err := Written(w.dir)
	if err != nil {
		return s, err
	}
	s.Written = written - w.written
	s.Syncs, err = w.syncs.Count()
	return s, err
}

// countSyncs starts to count fsyncs. If the machine
// does not allow it, it counts nothing.
func countSyncs(r *system.Running) (*Syncs, error) {
	s, err := CountSyncs(r.Replicas)
	if CannotCount(err) {
		return new(Syncs), nil
	}
	return s, err
}
