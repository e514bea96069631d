package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

// comparisonFlags are the flags of the comparison of writes.
type comparisonFlags struct {
	runFlags
	systems       []string
	conditions    []string
	rates         []int
	follower      bool
	payloads      []int
	inFlight      []int
	rounds        int
	latencyRounds int
	kills         int
	phase         time.Duration
	warmup        time.Duration
	quick         bool
}

// newWrites returns the root command, which compares writes and fail-over.
func newWrites() *cobra.Command {
	var f comparisonFlags
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Compare three durable replicas of ours with those of others",
		Long: `Compare three durable replicas of ours with those of others.

This command measures writes and fail-over, in about 20 minutes. The subcommands
single, readers, bulk, long, wal and clients measure the other loads.

Every system runs as three replicas (the multicast roles as three acceptors, a
proposer and a learner), each a process of its own, with its data on the disk.
Servers get their load from a client process, libraries inside a replica's process.
All are up at once, and phases of load take turns, so that a noisy machine
disturbs all alike. An operation counts when it is acknowledged, by which time it
is on the disks of a majority. Figures are medians over the rounds.

The conditions are host (no delays), zones (1 ms round trip, and 2 ms more for each
sync) and regions (20 ms round trip). The last two need root, and either tc with
netem or iptables.

A closed loop keeps a fixed number of operations in flight (--inflight). In an open
loop they arrive at random times (--rates), and latency counts from the intended
start. The open loop and the load at a follower use the first of --payloads.

The system bare has no protocol. It shows what the machine allows.

Fail-over is measured under the first condition: each system is started by itself, the
leader's process is killed under load, and the time counts until an operation that
was begun after that is acknowledged.

Systems: ` + strings.Join(system.Names(), ", ") + `.`,
		Example: `  go run .
  go run . --quick
  go run . --systems paxos-servers,nats --conditions regions --payloads 64 --inflight 1,1024 --rounds 5
  go run . --rounds 0 --kills 5
  go run . --out result.json --plots ../../../docs/comparison --page ../../../docs/reference/performance.md
  go run . show result.json --plots ../../../docs/comparison --page ../../../docs/reference/performance.md`,
		Args:          cobra.NoArgs,
		SilenceErrors: true,
		SilenceUsage:  true,
		RunE:          func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	f.register(cmd)
	return cmd
}

func (f *comparisonFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringSliceVar(&f.systems, "systems", defaultSystems(), "which systems")
	flags.StringSliceVar(&f.conditions, "conditions", conditionNames(), "which conditions")
	flags.IntSliceVar(&f.payloads, "payloads", []int{64, 1024}, "sizes of a payload in bytes")
	flags.IntSliceVar(&f.inFlight, "inflight", []int{1024}, "numbers of operations in flight")
	flags.IntSliceVar(&f.rates, "rates", []int{1000, 5000, 50_000}, "arrivals per second of the open loop; 0: no open loop")
	flags.BoolVar(&f.follower, "follower", true, "also send the largest number in flight to a follower")
	flags.IntVar(&f.rounds, "rounds", 3, "how often each phase is repeated; medians count; 0: measure only fail-over")
	flags.IntVar(&f.latencyRounds, "latency-rounds", 1, "the same for the open loop; at most --rounds")
	flags.IntVar(&f.kills, "kills", 3, "how often the leader of each system is killed, after all rounds, to measure fail-over; 0: never")
	flags.DurationVar(&f.phase, "phase", publishedPhase, "how long a phase counts; at least 25 round trips")
	flags.DurationVar(&f.warmup, "warmup", 100*time.Millisecond, "how long a phase runs before it counts, in addition to 8 round trips")
	flags.BoolVar(&f.quick, "quick", false, "a look in a minute: on one host, one round of 64 bytes with 1 and 1024 in flight, phases of 400ms, and one kill")
	f.runFlags.register(flags, 40*time.Minute)
}

func (f *comparisonFlags) run(cmd *cobra.Command) error {
	if f.quick {
		setDefaults(cmd.Flags(), map[string]string{
			"payloads": "64", "inflight": "1,1024", "rounds": "1", "kills": "1", "conditions": "host", "rates": "0", "follower": "false", "phase": "400ms",
		})
	}
	if err := f.check(); err != nil {
		return err
	}
	return f.measure(cmd, measure.Options{Parts: f.parts(), Phase: f.phase, Warmup: f.warmup})
}

func (f *comparisonFlags) check() error {
	if err := checkSystems(f.systems, system.Names()); err != nil {
		return err
	}
	if err := checkConditions(f.conditions); err != nil {
		return err
	}
	for _, n := range f.rates {
		if n < 0 || n > 1_000_000 {
			return fmt.Errorf("--rates %d: want 0 to 1000000", n)
		}
	}
	for _, n := range f.payloads {
		if n < 1 || n > 16<<10-2 {
			return fmt.Errorf("--payloads %d: want 1 to %d", n, 16<<10-2)
		}
	}
	for _, n := range f.inFlight {
		if n < 1 || n > 1024 {
			return fmt.Errorf("--inflight %d: want 1 to 1024", n)
		}
	}
	if f.rounds < 0 || f.kills < 0 || f.rounds+f.kills == 0 {
		return fmt.Errorf("--rounds %d --kills %d: want at least 0, and not 0 of both", f.rounds, f.kills)
	}
	if f.latencyRounds < 0 {
		return fmt.Errorf("--latency-rounds %d: want at least 0", f.latencyRounds)
	}
	if f.phase <= 0 || f.warmup < 0 || len(f.payloads)*len(f.inFlight) == 0 {
		return fmt.Errorf("--phase %s --warmup %s: want more than 0, at least 0, and no empty list", f.phase, f.warmup)
	}
	return nil
}

func defaultSystems() (names []string) {
	for _, s := range system.All {
		if s.Default {
			names = append(names, s.Name)
		}
	}
	return names
}

func conditionNames() (names []string) {
	for _, c := range system.Conditions {
		names = append(names, c.Name)
	}
	return names
}

func checkConditions(names []string) error {
	if len(names) == 0 {
		return fmt.Errorf("--conditions: want some of %s", strings.Join(conditionNames(), ", "))
	}
	for _, name := range names {
		if !slices.Contains(conditionNames(), name) {
			return fmt.Errorf("--conditions %s: want some of %s", name, strings.Join(conditionNames(), ", "))
		}
	}
	return nil
}

// parts returns what the flags ask for.
func (f *comparisonFlags) parts() []measure.Part {
	open := measure.Series{Rounds: min(f.latencyRounds, f.rounds)}
	closed := measure.Series{Rounds: f.rounds}
	add := func(s *measure.Series, l measure.Load) {
		s.Trials = append(s.Trials, measure.Trial{Load: l, Systems: f.systems})
	}
	for _, payload := range f.payloads {
		for _, inFlight := range f.inFlight {
			add(&closed, measure.Load{Payload: payload, InFlight: inFlight})
		}
	}
	if f.follower {
		add(&closed, measure.Load{Payload: f.payloads[0], InFlight: slices.Max(f.inFlight), At: system.Follower})
	}
	for _, rate := range slices.Sorted(slices.Values(f.rates)) {
		if rate > 0 {
			add(&open, measure.Load{Payload: f.payloads[0], Rate: rate})
		}
	}
	parts := partsUnder(f.conditions, closed, open)
	parts[0].Kills = f.kills
	return parts
}

// partsUnder returns a part with the same series for each of the named conditions.
func partsUnder(conditions []string, series ...measure.Series) (parts []measure.Part) {
	for _, c := range system.Conditions {
		if slices.Contains(conditions, c.Name) {
			parts = append(parts, measure.Part{Condition: c, Series: series})
		}
	}
	return parts
}
