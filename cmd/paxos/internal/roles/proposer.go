package roles

import (
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/bench"
	"paxos/internal/node"
	"paxos/protocol"
)

// NewProposer returns the command "proposer".
func NewProposer() *cobra.Command {
	var load string
	var election time.Duration
	cmd := roleCommand(protocol.RoleProposer, &cobra.Command{
		Short: "Run a proposer, which orders values and has them accepted",
		Long: `Run a proposer, which orders values and has them accepted.

One proposer leads. If it fails, another one takes over. Any number of proposers can run.`,
		Example: `  # first start: --init creates the store
  paxos proposer --id 1 --config paxos.conf --init

  # later starts
  paxos proposer --id 1 --config paxos.conf`,
	}, func(cmd *cobra.Command, o node.Options) error {
		if load != "" {
			var err error
			if o.Load, err = bench.ParseLoad(load, cmd.OutOrStdout()); err != nil {
				return err
			}
		}
		o.Timing = cli.ElectionTiming(election)
		return node.Run(cmd.Context(), o)
	})
	cmd.Flags().StringVar(&load, "load", "", "load phases that this process generates, for paxos bench")
	_ = cmd.Flags().MarkHidden("load")
	cli.RegisterElection(cmd, &election)
	cmd.PreRunE = func(*cobra.Command, []string) error {
		return cli.Fail(cli.ExitUsage, cli.CheckMinimum("--election-timeout", election, 0))
	}
	return cmd
}
