package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/report"
	"paxos/internal/lab/compare/system"
)

// probe is a row of the table of limits: a load, and what it is compared with.
type probe struct {
	system  string
	load    measure.Load
	against []string     // other systems with the same load, of which the fastest counts
	base    measure.Load // or another load of the same system
}

// probes returns the rows for a condition.
func probes(c system.Condition) (all []probe) {
	const engine = "paxos-engine"
	switch c.Name {
	case system.OneHost.Name:
		post := measure.Load{Op: load.Post, Payload: 1000}
		for _, post.InFlight = range []int{2, 4} {
			atFollower := post
			atFollower.At = system.Follower
			all = append(all, probe{system: "paxos-servers", load: post}, probe{system: "paxos-servers", load: atFollower, base: post})
		}
		for _, callers := range []int{1, 4, 16} { // about four callers in all saturate the cluster
			everywhere := post
			everywhere.InFlight, everywhere.Everywhere = callers, true
			all = append(all, probe{system: "paxos-servers", load: everywhere, base: post})
		}
	case system.Zones.Name:
		for _, inFlight := range []int{64, 1024} {
			all = append(all, probe{system: engine, load: measure.Load{Payload: 64, InFlight: inFlight}, against: []string{"bare"}})
		}
	case system.Regions.Name:
		lone := measure.Load{Payload: 64, InFlight: 1}
		all = append(all, probe{system: engine, load: lone}, probe{system: engine, load: measure.Load{Payload: 64, InFlight: 1, At: system.Follower}, base: lone})
		for _, op := range []load.Op{load.Write, load.Read} {
			for _, at := range []system.Place{system.Leader, system.Follower} {
				all = append(all, probe{system: engine, load: measure.Load{Op: op, Payload: 64, Rate: 500, At: at}, base: lone})
			}
		}
		all = append(all,
			probe{system: engine, load: measure.Load{Payload: 64, InFlight: 8192}},
			probe{system: "paxos-engine-large", load: measure.Load{Payload: 1 << 20, InFlight: 4}},
			probe{system: engine, load: measure.Load{Payload: 3500, InFlight: 1024}, against: []string{"raft-wal", "dragonboat", "dragonboat-tan"}})
	}
	return all
}

// newLimits returns the command that measures the probes.
func newLimits() *cobra.Command {
	o := measure.Options{Warmup: 200 * time.Millisecond}
	var conditions []string
	var rounds int
	cmd := &cobra.Command{
		Use:   "limits",
		Short: "Measure the loads at which our windows and queues could limit the speed",
		Long: `Measure the loads at which our windows and queues could limit the speed: large
requests through followers, random arrivals and reads over a long round trip, and
many or large commands in flight. It needs root and about three minutes.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkConditions(conditions); err != nil {
				return err
			}
			if rounds < 1 || o.Phase <= 0 {
				return fmt.Errorf("--rounds %d --phase %s: want more than 0", rounds, o.Phase)
			}
			for _, c := range system.Conditions {
				if slices.Contains(conditions, c.Name) {
					series := measure.Series{Rounds: rounds}
					for _, p := range probes(c) {
						series.Trials = append(series.Trials, measure.Trial{Load: p.load, Systems: append([]string{p.system}, p.against...)})
					}
					o.Parts = append(o.Parts, measure.Part{Condition: c, Series: []measure.Series{series}})
				}
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), 30*time.Minute)
			defer cancel()
			raw, err := measure.Run(ctx, o)
			if err != nil {
				return err
			}
			return writeLimits(cmd.OutOrStdout(), report.Make(raw))
		},
	}
	cmd.Flags().StringSliceVar(&conditions, "conditions", conditionNames(), "which conditions")
	cmd.Flags().StringVar(&o.Congestion, "congestion", "", congestionUsage)
	cmd.Flags().IntVar(&rounds, "rounds", 3, "how often each phase is repeated; medians count")
	cmd.Flags().DurationVar(&o.Phase, "phase", time.Second, "how long a phase counts")
	cmd.Flags().StringVar(&o.Dir, "data-dir", "", "folder for all data, on a disk (default: TMPDIR or /var/tmp)")
	return cmd
}

func writeLimits(out io.Writer, r report.Report) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, info := range r.Conditions {
		fmt.Fprintf(w, "\n%s: round trip %s, fdatasync %s, TCP %s\n", info.Name, info.RoundTripP50.Round(time.Microsecond), info.FsyncP50.Round(time.Microsecond), info.Congestion)
		for _, p := range probes(info.Condition) {
			c, _ := r.Find(info.Name, p.system, p.load)
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", p.system, p.load, figures(c, info.RoundTripP50), p.comparison(r, c))
		}
	}
	return w.Flush()
}

// aboutLatency reports whether a load leaves the system mostly idle.
func aboutLatency(c report.Cell) bool { return c.Rate > 0 || c.InFlight == 1 && c.Op != load.Post }

// figures formats what matters about a cell.
func figures(c report.Cell, roundTrip time.Duration) string {
	bytes := c.PerSecond * float64(c.Payload)
	switch {
	case aboutLatency(c):
		return fmt.Sprintf("p50 %.2f, p99 %.2f round trips", float64(c.P50)/float64(roundTrip), float64(c.P99)/float64(roundTrip))
	case c.Op != load.Post:
		return fmt.Sprintf("%.0f/s, %.1f MiB/s", c.PerSecond, bytes/(1<<20))
	}
	text := fmt.Sprintf("%.0f MB/s, longest %s, %d refused", bytes*load.PostValues/1e6, c.Max.Round(time.Millisecond), c.Refused)
	if c.Everywhere {
		text += fmt.Sprintf(", shares %.2f (leader first)", c.Shares)
	}
	return text
}

// comparison formats the ratio of the probe's cell to what it is compared with.
func (p probe) comparison(r report.Report, c report.Cell) string {
	if p.against == nil {
		base, ok := r.Find(c.Condition, p.system, p.base)
		switch {
		case !ok:
			return ""
		case aboutLatency(c):
			return fmt.Sprintf("p50 %.2f, p99 %.2f × a lone write at the leader", float64(c.P50)/float64(base.P50), float64(c.P99)/float64(base.P50))
		}
		return fmt.Sprintf("%.2f × the leader with %d in flight", c.PerSecond/base.PerSecond, base.InFlight)
	}
	var best report.Cell
	for _, name := range p.against {
		if other, _ := r.Find(c.Condition, name, p.load); other.PerSecond > best.PerSecond {
			best = other
		}
	}
	return fmt.Sprintf("%.2f × %s", c.PerSecond/best.PerSecond, best.System)
}
