package report

import (
	"cmp"
	"slices"
	"time"

	"paxos/bench/compare"
)

// Report is the result of a comparison.
type Report struct {
	Started  time.Time     `json:"started"`
	CPUs     int           `json:"cpus"`
	Rounds   int           `json:"rounds"`
	Phase    time.Duration `json:"phase_ns"`
	Warmup   time.Duration `json:"warmup_ns"`
	FsyncP50 time.Duration `json:"fdatasync_p50_ns"`
	Stolen   float64       `json:"stolen_cpu_share"`
	// Uncounted is the reason why no fsyncs were counted; empty if they were.
	Uncounted string               `json:"fsyncs_uncounted,omitempty"`
	Systems   []compare.SystemInfo `json:"systems"`
	Cells     []Cell               `json:"cells"`
}

// Cell is the result of one system with one payload size and one number of
// operations in flight. Each figure is a separate median over the rounds.
type Cell struct {
	System    string  `json:"system"`
	Ours      bool    `json:"ours"`
	Bare      bool    `json:"bare,omitempty"`
	Payload   int     `json:"payload_bytes"`
	InFlight  int     `json:"in_flight"`
	PerSecond float64 `json:"per_second"`
	// Least and Most are the rates of the slowest and the fastest round.
	Least float64 `json:"per_second_least"`
	Most  float64 `json:"per_second_most"`
	// Ratio is PerSecond divided by that of the best peer in the same cell; 0 without peers.
	Ratio float64       `json:"ratio_to_best_peer"`
	P50   time.Duration `json:"p50_ns"`
	P90   time.Duration `json:"p90_ns"`
	P99   time.Duration `json:"p99_ns"`
	P999  time.Duration `json:"p999_ns"`
	Max   time.Duration `json:"max_ns"`
	// CPU is the CPU time of all processes, including the load, in seconds per million operations.
	CPU float64 `json:"cpu_seconds_per_million"`
	// RSS is the total peak memory of the replicas' processes. Anon is the
	// anonymous part of it at the end of the phase. Client is the peak
	// memory of a process that only generated the load. All are in bytes.
	RSS    float64 `json:"peak_rss"`
	Anon   float64 `json:"rss_anonymous"`
	Client float64 `json:"peak_rss_client"`
	// Fsyncs is the number of fsyncs of all replicas per operation.
	Fsyncs float64 `json:"fsyncs_per_operation"`
	// Written is the number of bytes that the disk wrote per byte of payload and replica.
	Written float64 `json:"written_per_payload_byte"`
}

// Make computes the report.
func Make(raw compare.Raw) Report {
	r := Report{
		Started: raw.Started, CPUs: raw.CPUs, Rounds: raw.Rounds, Phase: raw.Phase, Warmup: raw.Warmup,
		FsyncP50: raw.FsyncP50, Stolen: raw.Stolen, Uncounted: raw.Uncounted, Systems: raw.Systems,
	}
	for _, payload := range raw.Payloads {
		for _, inFlight := range raw.InFlight {
			r.Cells = append(r.Cells, cells(raw, payload, inFlight)...)
		}
	}
	return r
}

// cells returns the cells of all systems with one
// payload size and one number of operations in flight.
func cells(raw compare.Raw, payload, inFlight int) (all []Cell) {
	best := 0.0
	for _, s := range raw.Systems {
		samples := slices.DeleteFunc(slices.Clone(raw.Samples), func(x compare.Sample) bool {
			return x.System != s.Name || x.Payload != payload || x.InFlight != inFlight
		})
		if len(samples) == 0 {
			continue
		}
		c := cell(samples)
		c.System, c.Ours, c.Bare, c.Payload, c.InFlight = s.Name, s.Ours, s.Bare, payload, inFlight
		all = append(all, c)
		if c.peer() {
			best = max(best, c.PerSecond)
		}
	}
	for i := range all {
		if best > 0 {
			all[i].Ratio = all[i].PerSecond / best
		}
	}
	return all
}

// peer reports whether the cell is that of a system with which this project compares itself.
func (c Cell) peer() bool { return !c.Ours && !c.Bare }

// copies is the number of replicas that store a value.
const copies = 3

// cell computes the medians of the samples of one cell.
func cell(samples []compare.Sample) Cell {
	rate := func(s compare.Sample) float64 { return s.PerSecond() }
	each := func(s compare.Sample) float64 { return max(float64(s.All), 1) }
	return Cell{
		PerSecond: median(samples, rate),
		Least:     slices.Min(figures(samples, rate)),
		Most:      slices.Max(figures(samples, rate)),
		P50:       median(samples, func(s compare.Sample) time.Duration { return s.P50 }),
		P90:       median(samples, func(s compare.Sample) time.Duration { return s.P90 }),
		P99:       median(samples, func(s compare.Sample) time.Duration { return s.P99 }),
		P999:      median(samples, func(s compare.Sample) time.Duration { return s.P999 }),
		Max:       median(samples, func(s compare.Sample) time.Duration { return s.Max }),
		CPU:       median(samples, func(s compare.Sample) float64 { return s.CPU.Seconds() / each(s) * 1e6 }),
		RSS:       median(samples, func(s compare.Sample) float64 { return float64(s.PeakRSS) }),
		Anon:      median(samples, func(s compare.Sample) float64 { return float64(s.Anon) }),
		Client:    median(samples, func(s compare.Sample) float64 { return float64(s.Client) }),
		Fsyncs:    median(samples, func(s compare.Sample) float64 { return float64(s.Syncs) / each(s) }),
		Written:   median(samples, func(s compare.Sample) float64 { return float64(s.Written) / each(s) / float64(copies*s.Payload) }),
	}
}

func figures[T cmp.Ordered](samples []compare.Sample, figure func(compare.Sample) T) (all []T) {
	for _, s := range samples {
		all = append(all, figure(s))
	}
	return all
}

// median returns the median of a figure.
func median[T cmp.Ordered](samples []compare.Sample, figure func(compare.Sample) T) T {
	return middle(figures(samples, figure))
}

// middle returns the median; of two middle values, the lesser.
func middle[T cmp.Ordered](all []T) T {
	return slices.Sorted(slices.Values(all))[(len(all)-1)/2]
}
