package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/lab/compare/listload"
	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

// newBulk returns the command that measures work on a whole list.
func newBulk() *cobra.Command {
	var f runFlags
	var megabytes int
	var values string
	var phase time.Duration
	bulk := measure.Bulk{Appends: measure.Load{Payload: entryBytes, Rate: watchedRate}}
	cmd := &cobra.Command{
		Use:   "bulk",
		Short: "Compare how fast an empty member catches up, and time backup, restore and import",
		Long: `Compare how fast an empty member catches up, and time backup, restore and import.

In each round, each system gets a fresh cluster on one host, filled with the same
list. The leader gets 100 appends per second: right after the fill, and again at rest,
when the background work of the replicas has ended. Then a follower is killed, wiped
and replaced. The time counts until the new member has caught up, beside the same
appends. Finally the other members are killed, and the original values are read back
from the new member.

For the list servers it also times paxos backup, restore and import, and a copy of
the backup with one fsync at the end, which shows what the disk allows.

It needs disk space for about ten times the list.

Systems: ` + strings.Join(listSystems(), ", ") + `.`,
		Example: `  go run . bulk --list-mb 200 --rounds 1
  go run . bulk --systems paxos-servers --values tiny --list-mb 50`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			kind, known := listload.Kinds[values]
			if !known {
				return fmt.Errorf("--values %s: want one of %s", values, strings.Join(slices.Sorted(maps.Keys(listload.Kinds)), ", "))
			}
			if megabytes < 1 || bulk.Rounds < 1 || phase <= 0 {
				return fmt.Errorf("--list-mb %d --rounds %d --phase %s: want more than 0", megabytes, bulk.Rounds, phase)
			}
			if err := checkSystems(bulk.Systems, listSystems()); err != nil {
				return err
			}
			size := kind.MeanBytes()
			list := measure.List{Entries: megabytes * 1e6 / size, Bytes: size, Values: values}
			part := measure.Part{Condition: system.OneHost, List: list, Bulk: bulk}
			return f.measure(cmd, measure.Options{Parts: []measure.Part{part}, Phase: phase})
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&bulk.Systems, "systems", listSystems(), "which systems")
	flags.IntVar(&megabytes, "list-mb", 2000, "size of the list in MB")
	flags.StringVar(&values, "values", "text", "text (random bytes in base64, 1,000 bytes each), events (JSON objects) or tiny (integers of 8 digits)")
	flags.IntVar(&bulk.Rounds, "rounds", 3, "how often everything is repeated; medians count")
	flags.DurationVar(&phase, "phase", 12*time.Second, "how long the appends run alone, after the fill and at rest; a p99 needs more than 10s")
	f.register(flags, time.Hour)
	return cmd
}
