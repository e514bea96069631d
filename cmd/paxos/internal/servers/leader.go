package servers

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/protocol"
	"paxos/server/listclient"
)

// NewLeader returns the command "leader".
func NewLeader() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "leader",
		Short:   "Transfer the leadership of the list servers",
		Long:    "Transfer the leadership of the list servers.",
		Example: "  paxos leader transfer servers --to 2",
	}, newLeaderTransfer())
}

func newLeaderTransfer() *cobra.Command {
	var f cli.ListFlags
	var to uint32
	cmd := &cobra.Command{
		Use:   "transfer FILE [[--to] ID]",
		Short: "Transfer the leadership to another server",
		Long: `Transfer the leadership to another server, and print its id.

The leader stays until the other server has caught up. A server that does not answer for
2 s is refused. The other server can still lose the election, as when a disk stalls. If the
command then reports an unknown outcome, 'paxos status' shows who leads.

Pending appends complete normally. A server that is stopped with SIGTERM transfers the
leadership by itself.`,
		Example: `  paxos leader transfer servers
  paxos leader transfer servers --to 2`,
		Annotations: cli.ExitsTo(cli.ExitUsage),
		RunE: cli.Action(func(cmd *cobra.Command, args []string) error {
			return f.Call(cmd.Context(), args[0], func(ctx context.Context, c *listclient.Client) error {
				leader, err := c.Transfer(ctx, protocol.NodeID(to))
				if err != nil {
					return err
				}
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "server %s leads\n", leader)
				return err
			})
		}),
	}
	f.Register(cmd)
	cmd.Flags().Uint32Var(&to, "to", 0, "`ID` of the new leader (default: any other server)")
	cli.FlagsAsArguments(cmd, 1, "to")
	return cmd
}
