package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/bench/compare"
	"paxos/bench/condition"
	"paxos/bench/report"
	"paxos/bench/system"
	"paxos/internal/sys/terminal"
)

// benchFlags are the flags of a comparison.
type benchFlags struct {
	systems    []string
	conditions []string
	rates      []int
	congestion string
	follower   bool
	payloads   []int
	inFlight   []int
	rounds     int
	kills      int
	phase      time.Duration
	warmup     time.Duration
	limit      time.Duration
	quick      bool
	dir        string
	json       bool
	out        string
	write      writeFlags
}

func newBench() *cobra.Command {
	var f benchFlags
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Compare three durable replicas of ours with those of others",
		Long: `Compare three durable replicas of ours with those of others.

Every system runs as three replicas (the multicast roles as three acceptors, a
proposer and a learner), each a process of its own, with its data on the disk.
Servers get their load from a client process, libraries inside a replica's process.
All are up at once, and short phases of load take turns, so that a noisy machine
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
  go run . --out result.json --plots ../docs/comparison --page ../docs/comparison/README.md
  go run . show result.json --plots ../docs/comparison --page ../docs/comparison/README.md`,
		Args:          cobra.NoArgs,
		SilenceErrors: true,
		SilenceUsage:  true,
		RunE:          func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	f.register(cmd)
	cmd.AddCommand(newShow(), newLimits(), newJob())
	return cmd
}

func (f *benchFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringSliceVar(&f.systems, "systems", defaultSystems(), "which systems")
	flags.StringSliceVar(&f.conditions, "conditions", conditionNames(), "which conditions")
	flags.IntSliceVar(&f.payloads, "payloads", []int{64, 1024}, "sizes of a payload in bytes; one in flight is measured only with the first, unless this is set")
	flags.IntSliceVar(&f.inFlight, "inflight", []int{1, 1024}, "numbers of operations in flight")
	flags.IntSliceVar(&f.rates, "rates", []int{1000, 5000, 20_000, 100_000}, "arrivals per second of the open loop; 0: no open loop")
	flags.BoolVar(&f.follower, "follower", true, "also send the largest number in flight to a follower")
	flags.StringVar(&f.congestion, "congestion", "", congestionUsage)
	flags.IntVar(&f.rounds, "rounds", 3, "how often each phase is repeated; medians count; 0: measure only fail-over")
	flags.IntVar(&f.kills, "kills", 3, "how often the leader of each system is killed, after all rounds, to measure fail-over; 0: never")
	flags.DurationVar(&f.phase, "phase", 400*time.Millisecond, "how long a phase counts; at least 25 round trips")
	flags.DurationVar(&f.warmup, "warmup", 100*time.Millisecond, "how long a phase runs before it counts, in addition to 8 round trips")
	flags.DurationVar(&f.limit, "limit", 30*time.Minute, "how long all may take")
	flags.BoolVar(&f.quick, "quick", false, "a look in a minute: on one host, one round of 64 bytes with 1 and 1024 in flight, and one kill")
	flags.StringVar(&f.dir, "data-dir", "", "folder for all data, on a disk (default: TMPDIR or /var/tmp); what is put there is removed")
	flags.BoolVar(&f.json, "json", false, "print the report in JSON")
	flags.StringVar(&f.out, "out", "", "also write the report in JSON to this file; -: print it, as --json does")
	f.write.register(flags)
	flags.SortFlags = false
}

func (f *benchFlags) run(cmd *cobra.Command) error {
	if f.quick {
		f.applyQuick(cmd.Flags())
	}
	if err := f.check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), f.limit, fmt.Errorf("not done within --limit %s", f.limit))
	defer cancel()
	raw, err := compare.Run(ctx, compare.Options{
		Dir: f.dir, Parts: f.parts(cmd.Flags().Changed("payloads")), Rounds: f.rounds, Phase: f.phase, Warmup: f.warmup, Congestion: f.congestion,
	})
	if err != nil {
		return err
	}
	return f.writeReport(cmd, report.Make(raw))
}

// applyQuick applies the defaults of --quick to all flags that were not set.
func (f *benchFlags) applyQuick(flags *pflag.FlagSet) {
	for name, value := range map[string]string{"payloads": "64", "inflight": "1,1024", "rounds": "1", "kills": "1", "conditions": "host", "rates": "0", "follower": "false"} {
		if !flags.Changed(name) {
			_ = flags.Set(name, value)
		}
	}
}

func (f *benchFlags) check() error {
	for _, name := range f.systems {
		if !slices.Contains(system.Names(), name) {
			return fmt.Errorf("--systems %s: want some of %s", name, strings.Join(system.Names(), ", "))
		}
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
	if f.phase <= 0 || f.warmup < 0 || len(f.conditions)*len(f.systems)*len(f.payloads)*len(f.inFlight) == 0 {
		return fmt.Errorf("--phase %s --warmup %s: want more than 0, at least 0, and no empty list", f.phase, f.warmup)
	}
	return nil
}

const congestionUsage = "congestion control of TCP, such as reno (default: that of the machine)"

func defaultSystems() (names []string) {
	for _, s := range system.All {
		if s.Default {
			names = append(names, s.Name)
		}
	}
	return names
}

func conditionNames() (names []string) {
	for _, c := range condition.All {
		names = append(names, c.Name)
	}
	return names
}

func checkConditions(names []string) error {
	for _, name := range names {
		if !slices.Contains(conditionNames(), name) {
			return fmt.Errorf("--conditions %s: want some of %s", name, strings.Join(conditionNames(), ", "))
		}
	}
	return nil
}

// parts returns what the flags ask for. Unless allPayloads is set, a lone operation has only the first size.
func (f *benchFlags) parts(allPayloads bool) (parts []compare.Part) {
	var trials []compare.Trial
	add := func(l compare.Load) { trials = append(trials, compare.Trial{Load: l, Systems: f.systems}) }
	for i, payload := range f.payloads {
		for _, inFlight := range f.inFlight {
			if i == 0 || inFlight > 1 || allPayloads {
				add(compare.Load{Payload: payload, InFlight: inFlight})
			}
		}
	}
	if f.follower {
		add(compare.Load{Payload: f.payloads[0], InFlight: slices.Max(f.inFlight), At: system.Follower})
	}
	for _, rate := range slices.Sorted(slices.Values(f.rates)) {
		if rate > 0 {
			add(compare.Load{Payload: f.payloads[0], Rate: rate})
		}
	}
	for _, c := range condition.All {
		if slices.Contains(f.conditions, c.Name) {
			parts = append(parts, compare.Part{Condition: c, Trials: trials})
		}
	}
	parts[0].Kills = f.kills
	return parts
}

// newJob returns the command that a comparison runs under each condition.
func newJob() *cobra.Command {
	return &cobra.Command{
		Use:    compare.JobCommand,
		Hidden: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			status := terminal.NewStatus(cmd.ErrOrStderr())
			defer status.Clear()
			return compare.RunJob(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout(), func(what string) { status.Show("%s", what) })
		},
	}
}

// writeReport prints the report and writes the requested files.
func (f *benchFlags) writeReport(cmd *cobra.Command, r report.Report) error {
	if f.out == "-" {
		f.json = true
	} else if f.out != "" {
		text, err := json.MarshalIndent(r, "", "  ")
		if err != nil {
			return err
		}
		if err := os.WriteFile(f.out, append(text, '\n'), 0o644); err != nil {
			return fmt.Errorf("write the report: %w", err)
		}
	}
	if err := f.write.do(r); err != nil {
		return err
	}
	if f.json {
		e := json.NewEncoder(cmd.OutOrStdout())
		e.SetIndent("", "  ")
		return e.Encode(r)
	}
	return r.WriteText(cmd.OutOrStdout())
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cmd := newBench()
	if err := cmd.ExecuteContext(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}
