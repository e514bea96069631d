package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

// newLong returns the command that measures the list servers over time.
func newLong() *cobra.Command {
	var f runFlags
	var duration time.Duration
	var retainMB uint64
	cmd := &cobra.Command{
		Use:   "long",
		Short: "Measure the list servers at full load over minutes, without and with a retention policy",
		Long: `Measure the list servers at full load over minutes, without and with a retention policy.

Each of the two runs has a fresh cluster on one host, and keeps 1,024 writes of 1,024
bytes in flight through the Go client. Rate, latency, memory, disk space and the
delays of the machine itself are recorded every second. Without a policy, the three
servers can write 40 GB a minute. A run fails if less than 2 GiB are free, and its
data is removed when it ends.`,
		Example: "  go run . long --duration 30s --retain-mb 100 --plots plots",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if duration < measure.Interval || retainMB == 0 {
				return fmt.Errorf("--duration %s --retain-mb %d: want at least %s and 1", duration, retainMB, measure.Interval)
			}
			if 2*duration >= f.limit {
				return fmt.Errorf("--duration %s: two runs exceed --limit %s; raise the limit", duration, f.limit)
			}
			keepAll := measure.LongRun{System: "paxos-servers", Load: measure.Load{Payload: 1024, InFlight: 1024}}
			trimmed := keepAll
			trimmed.MaxBytes = retainMB * 1e6
			part := measure.Part{Condition: system.OneHost, LongRuns: []measure.LongRun{keepAll, trimmed}}
			return f.measure(cmd, measure.Options{Parts: []measure.Part{part}, Phase: duration})
		},
	}
	cmd.Flags().DurationVar(&duration, "duration", 3*time.Minute, "how long each of the two runs lasts")
	cmd.Flags().Uint64Var(&retainMB, "retain-mb", 1000, "size of the values that the policy retains, in MB")
	f.register(cmd.Flags(), 15*time.Minute)
	return cmd
}
