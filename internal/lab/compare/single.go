package main

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

// newSingle returns the command that compares one write in flight.
func newSingle() *cobra.Command {
	var f runFlags
	var conditions []string
	var rounds int
	var idle time.Duration
	o := measure.Options{Warmup: 100 * time.Millisecond}
	trial := measure.Trial{Load: measure.Load{Payload: 64, InFlight: 1}}
	cmd := &cobra.Command{
		Use:   "single",
		Short: "Compare one write at a time",
		Long: `Compare one write of 64 bytes at a time, with the systems and conditions of bench --help.

This load leaves no background work, but its speed varies much from one moment to the
next. So it has many short rounds. After those of the first condition, the CPU time
of the systems at rest is measured. The defaults need root and about five minutes.`,
		Example: "  go run . single --conditions host --systems paxos-engine,raft-wal,bare",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cmp.Or(checkSystems(trial.Systems, system.Names()), checkConditions(conditions)); err != nil {
				return err
			}
			if rounds < 1 || o.Phase <= 0 {
				return fmt.Errorf("--rounds %d --phase %s: want more than 0", rounds, o.Phase)
			}
			o.Parts = partsUnder(conditions, measure.Series{Trials: []measure.Trial{trial}, Rounds: rounds})
			o.Parts[0].IdleWindow = max(idle, 0)
			return f.measure(cmd, o)
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&trial.Systems, "systems", defaultSystems(), "which systems")
	flags.StringSliceVar(&conditions, "conditions", conditionNames(), "which conditions")
	flags.IntVar(&rounds, "rounds", 7, "how often each phase is repeated; medians count")
	flags.DurationVar(&o.Phase, "phase", time.Second, "how long a phase counts; at least 25 round trips")
	flags.DurationVar(&idle, "idle", 10*time.Second, "how long each of the five measurements at rest lasts; 0: none")
	f.register(flags, 20*time.Minute)
	return cmd
}
