package store

import (
	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
)

// NewRepair returns the command "repair".
func NewRepair() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "repair",
		Short: "Repair a store or a cluster",
		Long: `Repair a store or a cluster. docs/reference/recovery.md shows when to use which command.

A repaired store gets a new store id and no vote, because the promises of the old store
are lost. The previous contents of the folder are kept in it, under before-TIME.

` + confirmHelp,
		Example: `  paxos repair cut-tail data --dry-run
  paxos repair cut-tail data --cluster servers
  paxos repair rebuild data --cluster servers
  paxos repair new-cluster data --node n1:5000`,
	}, newCutTail(), newRebuild(), newNewCluster())
}
