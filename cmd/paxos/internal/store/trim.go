package store

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/recovery"
	"paxos/internal/sys/terminal"
)

// NewTrim returns the command "trim".
func NewTrim() *cobra.Command {
	var f frontFlags
	var before uint64
	cmd := &cobra.Command{
		Use:   "trim [FILE] --before N",
		Short: "Drop the values before an index from the list",
		Long: `Drop the values before an index from the list.

The values are lost on all replicas. The others keep their indexes, which count from 0, and
the length stays. Disk space is freed afterwards. A trim also works while appends are refused
for lack of space, and can be repeated safely. It is refused if N exceeds the length, or if a
member runs a release that cannot trim. 'paxos retention' trims continuously.

` + frontHelp,
		Example: `  paxos trim servers --before 1000000
  paxos trim --config paxos.conf --before 1000000 --yes`,
		RunE: cli.Action(func(cmd *cobra.Command, args []string) error {
			return f.execute(cmd, args, func(_ trimmable, now frontState) (*frontChange, error) { return planTrim(now, before) })
		}),
	}
	cmd.Flags().Uint64Var(&before, "before", 0, "index `N` of the first value to keep, from 0; the length drops all values")
	_ = cmd.MarkFlagRequired("before")
	f.register(cmd)
	return cmd
}

func planTrim(now frontState, before uint64) (*frontChange, error) {
	if before > now.Length {
		return nil, fmt.Errorf("--before %d is beyond the end of the list; --before %d drops all values", before, now.Length)
	}
	p := recovery.Plan{Title: "Trim the list before index " + terminal.Number(before), Found: []string{now.values()}, Idle: before <= now.First}
	if !p.Idle {
		p.Steps = []string{"drop the values on all replicas"}
		p.Lost = []string{rangeText(now.First, before)}
	}
	return &frontChange{plan: p, do: func(ctx context.Context, c trimmable) error {
		_, err := c.Trim(ctx, before)
		return err
	}}, nil
}
