package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"paxos/protocol"
	"paxos/server/listclient"
)

func newLeader() *cobra.Command {
	return group(&cobra.Command{
		Use:     "leader",
		Short:   "Transfer the leadership of the list servers",
		Long:    "Transfer the leadership of the list servers.",
		Example: "  paxos leader transfer servers --to 2",
	}, newLeaderTransfer())
}

func newLeaderTransfer() *cobra.Command {
	var f listFlags
	var to uint32
	cmd := &cobra.Command{
		Use:   "transfer FILE",
		Short: "Transfer the leadership to another server",
		Long: `Transfer the leadership to another server, and print its id.

Pending appends complete normally. A server that is stopped with SIGTERM transfers the
leadership by itself.`,
		Example: `  paxos leader transfer servers
  paxos leader transfer servers --to 2`,
		Annotations: exitsTo(exitUsage),
		Args:        cobra.ExactArgs(1),
		RunE: action(func(cmd *cobra.Command, args []string) error {
			return f.call(cmd.Context(), args[0], func(ctx context.Context, c *listclient.Client) error {
				leader, err := c.Transfer(ctx, protocol.NodeID(to))
				if err != nil {
					return err
				}
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "server %s leads\n", leader)
				return err
			})
		}),
	}
	f.register(cmd)
	cmd.Flags().Uint32Var(&to, "to", 0, "`ID` of the new leader (default: any other server)")
	return cmd
}
