package report

import (
	"cmp"
	"slices"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/lab/compare/measure"
)

// Report is the result of a comparison.
type Report struct {
	// Command is the subcommand that measured it, and selects its parts of a page. It is empty for the writes.
	Command    string                  `json:"command,omitempty"`
	Started    time.Time               `json:"started"`
	CPUs       int                     `json:"cpus"`
	Conditions []measure.ConditionInfo `json:"conditions"`
	Systems    []measure.SystemInfo    `json:"systems"`
	Cells      []Cell                  `json:"cells,omitempty"`
	Timelines  []measure.Timeline      `json:"timelines,omitempty"`
	Timings    []measure.Timing        `json:"timings,omitempty"`
}

// Cell is the result of one system with one load under one
// condition. Each figure is a separate median over the rounds.
type Cell struct {
	Condition string `json:"condition"`
	System    string `json:"system"`
	Ours      bool   `json:"ours"`
	Bare      bool   `json:"bare,omitempty"`
	Server    bool   `json:"server,omitempty"`
	measure.Load
	Rounds int `json:"rounds"`
	// Overloaded reports whether the system kept up with an open loop in at most half of the rounds.
	Overloaded bool `json:"overloaded,omitempty"`
	// Shares are those of the servers in the round with the median rate, if each had load.
	Shares []float64 `json:"shares,omitempty"`
	// Refused is the total number of attempts that were rejected and repeated.
	Refused   uint64  `json:"refused,omitempty"`
	PerSecond float64 `json:"per_second"`
	// Least and Most are the rates of the slowest and the fastest round.
	Least float64 `json:"per_second_least"`
	Most  float64 `json:"per_second_most"`
	// Ratio is PerSecond divided by that of the best peer of the same class, server or library; 0 without peers.
	Ratio float64       `json:"ratio_to_best_peer"`
	P50   time.Duration `json:"p50_ns"`
	P90   time.Duration `json:"p90_ns"`
	P99   time.Duration `json:"p99_ns"`
	P999  time.Duration `json:"p999_ns"`
	Max   time.Duration `json:"max_ns"`
	// DeliveryP99 and ReadersPerSecond are those of load.Result, for appends beside readers.
	DeliveryP99      time.Duration `json:"delivery_p99_ns,omitempty"`
	ReadersPerSecond float64       `json:"readers_per_second,omitempty"`
	// CPU is the CPU time of all processes, including the load, in seconds per million operations.
	CPU float64 `json:"cpu_seconds_per_million"`
	// RSS is the total peak memory of the replicas' processes. Anon is the
	// anonymous part of it at the end of the phase. Client is the peak
	// memory of a process that only generated the load. All are in bytes.
	RSS    float64 `json:"peak_rss"`
	Anon   float64 `json:"rss_anonymous"`
	Client float64 `json:"peak_rss_client"`
	// Fsyncs is the number of fsyncs of all replicas per operation; 0 if they were not counted.
	Fsyncs float64 `json:"fsyncs_per_operation"`
	// Written is the number of bytes that the disk wrote per byte of payload and replica.
	Written float64 `json:"written_per_payload_byte"`
}

// Make computes the report.
func Make(raw measure.Raw) Report {
	r := Report{Started: raw.Started, CPUs: raw.CPUs, Conditions: raw.Conditions, Systems: raw.Systems, Timelines: raw.Timelines, Timings: raw.Timings}
	type trial struct {
		condition string
		load      measure.Load
	}
	var trials []trial
	for _, s := range raw.Samples {
		if t := (trial{s.Condition, s.Load}); !slices.Contains(trials, t) {
			trials = append(trials, t)
		}
	}
	for _, t := range trials {
		for _, s := range raw.Systems {
			samples := slices.DeleteFunc(slices.Clone(raw.Samples), func(x measure.Sample) bool {
				return x.System != s.Name || x.Condition != t.condition || x.Load != t.load
			})
			if len(samples) > 0 {
				c := cell(samples)
				c.Condition, c.Load, c.System, c.Ours, c.Bare, c.Server = t.condition, t.load, s.Name, s.Ours, s.Bare, s.Server
				r.Cells = append(r.Cells, c)
			}
		}
	}
	for i, c := range r.Cells {
		if best, ok := r.cellRanking(c.Condition, c.Load, throughput).bestPeer(c.Server); ok {
			r.Cells[i].Ratio = c.PerSecond / best.value
		}
	}
	return r
}

// Find returns the cell of a system.
func (r Report) Find(condition, system string, l measure.Load) (Cell, bool) {
	for _, c := range r.Cells {
		if c.Condition == condition && c.System == system && c.Load == l {
			return c, true
		}
	}
	return Cell{}, false
}

// loads returns the loads that were measured under a condition.
func (r Report) loads(condition string) (all []measure.Load) {
	for _, c := range r.Cells {
		if c.Condition == condition && !slices.Contains(all, c.Load) {
			all = append(all, c.Load)
		}
	}
	return all
}

// copies is the number of replicas that store a value.
const copies = 3

// cell computes the medians of the samples of one cell.
func cell(samples []measure.Sample) Cell {
	rounds := samples[0].Rounds
	rate := func(s measure.Sample) float64 { return s.PerSecond() }
	each := func(s measure.Sample) float64 { return max(float64(s.All), 1) }
	var keptUp int // a round without a sample had an overload at a lower rate
	var refused uint64
	for _, s := range samples {
		refused += s.Refused
		if s.KeptUp() {
			keptUp++
		}
	}
	typical := slices.Index(figures(samples, rate), median(samples, rate))
	return Cell{
		Rounds:     rounds,
		Overloaded: samples[0].Load.Rate > 0 && 2*keptUp <= rounds,
		Shares:     samples[typical].Shares,
		Refused:    refused,
		PerSecond:  median(samples, rate),
		Least:      slices.Min(figures(samples, rate)),
		Most:       slices.Max(figures(samples, rate)),
		P50:        median(samples, func(s measure.Sample) time.Duration { return s.P50 }),
		P90:        median(samples, func(s measure.Sample) time.Duration { return s.P90 }),
		P99:        median(samples, func(s measure.Sample) time.Duration { return s.P99 }),
		P999:       median(samples, func(s measure.Sample) time.Duration { return s.P999 }),
		Max:        median(samples, func(s measure.Sample) time.Duration { return s.Max }),
		CPU:        median(samples, func(s measure.Sample) float64 { return s.CPU.Seconds() / each(s) * 1e6 }),
		RSS:        median(samples, func(s measure.Sample) float64 { return float64(s.PeakRSS) }),
		Anon:       median(samples, func(s measure.Sample) float64 { return float64(s.Anon) }),
		Client:     median(samples, func(s measure.Sample) float64 { return float64(s.Client) }),
		Fsyncs:     median(samples, func(s measure.Sample) float64 { return float64(s.Syncs) / each(s) }),
		Written: median(samples, func(s measure.Sample) float64 {
			return float64(s.Written) / each(s) / float64(copies*max(s.Load.Payload, 1))
		}),
		DeliveryP99:      median(samples, func(s measure.Sample) time.Duration { return s.DeliveryP99 }),
		ReadersPerSecond: median(samples, func(s measure.Sample) float64 { return s.ReadersPerSecond }),
	}
}

func figures[T cmp.Ordered](samples []measure.Sample, figure func(measure.Sample) T) (all []T) {
	for _, s := range samples {
		all = append(all, figure(s))
	}
	return all
}

// median returns the median of a figure.
func median[T cmp.Ordered](samples []measure.Sample, figure func(measure.Sample) T) T {
	return stats.Median(figures(samples, figure))
}
