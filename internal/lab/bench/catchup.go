package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
	"paxos/internal/sys/terminal"
	"paxos/server/value"
)

// CatchUpReport is the result of RunCatchUp.
type CatchUpReport struct {
	Started time.Time `json:"started"`
	Entries uint64    `json:"entries"`
	Callers int       `json:"callers"`
	// FillSeconds is the time taken to append Entries with two of the three servers.
	FillSeconds float64 `json:"fill_seconds"`
	// Before, During and After are appends per second: with two servers, just before
	// the third one starts; from its start until it has caught up; with three servers.
	Before float64 `json:"before_per_second"`
	During float64 `json:"during_per_second"`
	After  float64 `json:"after_per_second"`
	// CatchUp is the time from the third server's start until it has caught up.
	CatchUp time.Duration `json:"catch_up_ns"`
	// Length is the length of the list at that time.
	Length    uint64  `json:"length"`
	PeakAnon  []int64 `json:"peak_anon"` // bytes, by server, over the entire run
	DiskBytes []int64 `json:"disk_bytes"`
}

// RunCatchUp appends entries with two of three list servers running, then starts the third one, with
// an empty store, while appends continue. The largest of o.InFlight is the number of appends in flight.
func RunCatchUp(ctx context.Context, o Options, entries uint64) (r CatchUpReport, err error) {
	r = CatchUpReport{Started: time.Now(), Entries: entries, Callers: slices.Max(o.InFlight)}
	if o.Dir, err = TempDir(o.Dir); err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.Dir)) }()
	c, err := startServers(ctx, servers.Options{Dir: o.Dir}, 2)
	if err != nil {
		return r, err
	}
	defer c.Close()
	stopSampling := SampleUsage(SampleOptions{Processes: c.Living, Every: sampleEvery})
	defer stopSampling()
	b := catchUp{Options: o, cluster: c}
	if err := b.run(ctx, &r); err != nil {
		return r, err
	}
	c.notePeaks(stopSampling())
	r.PeakAnon = c.peaks
	for i := range c.Count() {
		n, err := process.DiskBytes(c.DataDir(i + 1))
		if err != nil {
			return r, err
		}
		r.DiskBytes = append(r.DiskBytes, n)
	}
	return r, c.Stop()
}

// catchUp is the state of one run.
type catchUp struct {
	Options
	cluster *listCluster
	done    atomic.Uint64
}

// run appends integers while watch measures.
func (b *catchUp) run(ctx context.Context, r *CatchUpReport) error {
	ctx, fail := context.WithCancelCause(ctx)
	stop := load.Start(ctx, load.Phase{InFlight: r.Callers}, func(ctx context.Context, _ int, _ []byte) error {
		if _, err := b.cluster.client.Append(ctx, value.Int(int64(b.done.Load()))); err != nil {
			fail(err) // watch returns it
			return err
		}
		b.done.Add(1)
		return nil
	})
	defer stop()
	defer fail(nil)
	return b.watch(ctx, r)
}

// watch waits for the entries, measures, starts the third server, and measures again.
func (b *catchUp) watch(ctx context.Context, r *CatchUpReport) error {
	began := time.Now()
	if err := b.until(ctx, func() bool { return b.done.Load() >= r.Entries }); err != nil {
		return err
	}
	r.FillSeconds = time.Since(began).Seconds()
	var err error
	if r.Before, err = b.rate(ctx, after(b.Duration)); err != nil {
		return err
	}
	began = time.Now()
	if err := b.cluster.Start(3); err != nil {
		return err
	}
	r.During, err = b.rate(ctx, func() bool { return b.cluster.Ready(ctx, 3) })
	if r.CatchUp, r.Length = time.Since(began), b.done.Load(); err != nil {
		return err
	}
	r.After, err = b.rate(ctx, after(b.Duration))
	return err
}

func after(d time.Duration) func() bool {
	end := time.Now().Add(d)
	return func() bool { return time.Now().After(end) }
}

// rate returns the appends per second until end reports true.
func (b *catchUp) rate(ctx context.Context, end func() bool) (float64, error) {
	began, before := time.Now(), b.done.Load()
	err := b.until(ctx, end)
	return float64(b.done.Load()-before) / time.Since(began).Seconds(), err
}

// until waits until end reports true, and shows the progress meanwhile.
func (b *catchUp) until(ctx context.Context, end func() bool) error {
	tick := time.NewTicker(sampleEvery)
	defer tick.Stop()
	for !end() {
		b.Status.Show("%s entries", terminal.Number(b.done.Load()))
		if err := b.cluster.Check(); err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// WriteText writes the report in human-readable form.
func (r *CatchUpReport) WriteText(w io.Writer) error {
	fmt.Fprintf(w, "%s appended by %d %s to 2 of 3 list servers in %.1f s (%s/s)\n",
		terminal.Count(int(r.Entries), "integer", "integers"), r.Callers, terminal.Noun(r.Callers, "caller", "callers"),
		r.FillSeconds, terminal.Number(int(float64(r.Entries)/r.FillSeconds)))
	fmt.Fprintf(w, "the third server, empty, had caught up after %.2f s, at %s entries\n", r.CatchUp.Seconds(), terminal.Number(int(r.Length)))
	fmt.Fprintf(w, "appends: %s/s before, with two servers; %s/s meanwhile (%.0f %%); %s/s afterwards, with three (%.0f %%)\n",
		terminal.Number(int(r.Before)), terminal.Number(int(r.During)), 100*r.During/r.Before,
		terminal.Number(int(r.After)), 100*r.After/r.Before)
	for i, anon := range r.PeakAnon {
		fmt.Fprintf(w, "server %d: at most %.0f MiB of anonymous memory, %.0f MiB on disk\n", i+1, mib(anon), mib(r.DiskBytes[i]))
	}
	return nil
}
