package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

// newWAL returns the command that compares write-ahead logs.
func newWAL() *cobra.Command {
	var f runFlags
	var rounds, batches int
	cmd := &cobra.Command{
		Use:   "wal",
		Short: "Compare package wal with raft-wal, tidwall/wal, etcd's WAL and a plain file",
		Long: `Compare package wal with raft-wal, tidwall/wal, etcd's WAL and a plain file.

The logs take turns. Each commits the same random records, with one sync per batch:
one record of 64 bytes, 1,024 of 64 bytes, and 1,024 of 1,024 bytes. Each log is
then replayed twice: cold, from the disk, and warm, from the page cache. The run
fails unless every record comes back. The defaults need about two minutes.`,
		Example: "  go run . wal --rounds 1 --batches 32",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if rounds < 1 || batches < 1 {
				return fmt.Errorf("--rounds %d --batches %d: want more than 0", rounds, batches)
			}
			fills := []measure.LogFill{
				{Commits: 20 * batches, PerSync: 1, Payload: 64},
				{Commits: 2 * batches, PerSync: 1024, Payload: 64},
				{Commits: batches, PerSync: 1024, Payload: 1024},
			}
			part := measure.Part{Condition: system.OneHost, Logs: measure.Logs{Fills: fills, Rounds: rounds}}
			return f.measure(cmd, measure.Options{Parts: []measure.Part{part}})
		},
	}
	cmd.Flags().IntVar(&rounds, "rounds", 9, "how often each log is written and replayed; medians count")
	cmd.Flags().IntVar(&batches, "batches", 256, "number of the largest batches, of 1 MiB; the others are 2 and 20 times as many")
	f.register(cmd.Flags(), 20*time.Minute)
	return cmd
}
