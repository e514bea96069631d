package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

// newClients returns the command that compares the clients for Node and Python.
func newClients() *cobra.Command {
	var f runFlags
	var phase time.Duration
	part := measure.Part{Condition: system.OneHost, List: measure.List{Bytes: 64}}
	cmd := &cobra.Command{
		Use:   "clients",
		Short: "Compare the clients for Node and Python with JetStream's and with plain HTTP",
		Long: `Compare the clients for Node and Python with JetStream's and with plain HTTP.

The servers are filled with a list of values of 64 bytes, on one host. The clients
take turns at the leaders: they append one value at a time, append many at once,
and replay the list. The run fails unless the replayed values have consecutive numbers
and the right size. The defaults need Node, npm, Python and about three minutes.

Systems: ` + strings.Join(measure.ClientNames(), ", ") + `.`,
		Example: "  go run . clients --systems paxos-node,nats-node --rounds 3",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkSystems(part.Clients.Names, measure.ClientNames()); err != nil {
				return err
			}
			if part.List.Entries <= measure.ReplayStart || part.Clients.Rounds < 1 || phase <= 0 {
				return fmt.Errorf("--values %d --rounds %d --phase %s: want more than %d, 0 and 0", part.List.Entries, part.Clients.Rounds, phase, measure.ReplayStart)
			}
			return f.measure(cmd, measure.Options{Parts: []measure.Part{part}, Phase: phase})
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&part.Clients.Names, "systems", measure.ClientNames(), "which clients")
	flags.IntVar(&part.List.Entries, "values", 300_000, "length of the list")
	flags.IntVar(&part.Clients.Rounds, "rounds", 5, "how often each phase is repeated, after a round that warms up; medians count")
	flags.DurationVar(&phase, "phase", 2*time.Second, "how long a phase of appends lasts")
	f.register(flags, 20*time.Minute)
	return cmd
}
