package compare

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/bench/measure"
	"paxos/bench/system"
	"paxos/internal/bench/load"
	"paxos/internal/local/process"
)

// settleMost is the maximum time to wait for a system to become idle after its phase.
const settleMost = 30 * time.Second

// tries is the maximum number of attempts at a phase, which fails if the leader is lost.
const tries = 3

// measured runs one phase, and repeats it if the leader was lost.
func (c *comparison) measured(ctx context.Context, at, payload, inFlight int) (Sample, error) {
	r := c.running[at]
	p := load.Phase{InFlight: inFlight, Bytes: payload, Warmup: c.Warmup, Duration: c.Phase}
	var errs []error
	for range tries {
		s, err := c.phase(ctx, r, p)
		if err == nil {
			return s, nil
		}
		errs = append(errs, err)
		if ctx.Err() != nil || r.Check() != nil || measure.Settle(r.Processes(), settleMost) != nil {
			break
		}
		c.raw.Systems[at].Again++
	}
	return Sample{}, errors.Join(errs...)
}

// phase generates load, and measures the processes before and after.
func (c *comparison) phase(ctx context.Context, r *system.Running, p load.Phase) (s Sample, err error) {
	w, err := c.watch(r)
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, w.syncs.Close()) }()
	result, err := r.Run(ctx, p)
	if err != nil {
		return s, err
	}
	if result.Operations == 0 {
		return s, fmt.Errorf("%s: no operation of %d bytes was acknowledged within %s", r.Name, p.Bytes, p.Duration)
	}
	if s, err = w.end(); err != nil {
		return s, err
	}
	s.System, s.Payload, s.InFlight, s.Result = r.Name, p.Bytes, p.InFlight, result
	return s, r.Check()
}

// usageWatch is the state of a system's processes before its phase.
type usageWatch struct {
	all, replicas []*process.Process
	before        process.Usage // of all
	dir           string        // directory of all data
	written       int64         // bytes written by its disk before
	syncs         *measure.Syncs
}

// watch starts to measure a system.
func (c *comparison) watch(r *system.Running) (w usageWatch, err error) {
	w.all, w.replicas = r.Processes(), r.Replicas
	if err := measure.ResetPeaks(w.all); err != nil {
		return w, err
	}
	if w.syncs, err = c.countSyncs(r); err != nil {
		return w, err
	}
	w.dir = c.dir
	if w.written, err = measure.Written(w.dir); err != nil {
		return w, err
	}
	w.before, err = measure.Of(w.all)
	return w, err
}

// end returns what the processes have used, once the system is idle again.
func (w usageWatch) end() (s Sample, err error) {
	warm, err := measure.Of(w.replicas)
	if err != nil {
		return s, err
	}
	if err := measure.Settle(w.all, settleMost); err != nil {
		return s, err
	}
	replicas, err := measure.Of(w.replicas)
	if err != nil {
		return s, err
	}
	after, err := measure.Of(w.all)
	if err != nil {
		return s, err
	}
	s.CPU, s.Anon = after.CPU-w.before.CPU, warm.RSSAnon
	s.PeakRSS, s.Client = replicas.PeakRSS, after.PeakRSS-replicas.PeakRSS
	written, err := measure.Written(w.dir)
	if err != nil {
		return s, err
	}
	s.Written = written - w.written
	s.Syncs, err = w.syncs.Count()
	return s, err
}

// countSyncs starts to count fsyncs. If the machine
// does not allow it, it records why and counts nothing.
func (c *comparison) countSyncs(r *system.Running) (*measure.Syncs, error) {
	s, err := measure.CountSyncs(r.Replicas)
	if measure.CannotCount(err) {
		c.raw.Uncounted = err.Error()
		return new(measure.Syncs), nil
	}
	return s, err
}
