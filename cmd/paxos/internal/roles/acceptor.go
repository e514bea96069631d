package roles

import (
	"github.com/spf13/cobra"

	"paxos/internal/node"
	"paxos/protocol"
)

// NewAcceptor returns the command "acceptor".
func NewAcceptor() *cobra.Command {
	return roleCommand(protocol.RoleAcceptor, &cobra.Command{
		Short: "Run an acceptor, which votes on values and stores them",
		Long: `Run an acceptor, which votes on values and stores them.

A value is decided once a majority of the acceptors has it on disk. A new cluster
has acceptors 1 to acceptor_count (3). The store in --data-dir holds the acceptor's
votes: never delete or copy it, and never start another acceptor on it.

The others do not count the votes of a new store under an old number, but they cannot
always detect a copy.

The list grows until you bound it with 'paxos retention'. An acceptor warns when its disk
is filling up. Below --reserve it stores no new values, but still votes on a trim.

To replace an acceptor whose store is lost, add one with a higher number, with
'paxos acceptors add', and start it with --join. It copies the list and votes once it
has caught up. Leave acceptor_count unchanged.`,
		Example: `  # first start: --init creates the store
  paxos acceptor --id 1 --config paxos.conf --init

  # later starts
  paxos acceptor --id 1 --config paxos.conf

  # an additional acceptor, after: paxos acceptors add 4 --config paxos.conf
  paxos acceptor --id 4 --config paxos.conf --join

  # one of several hosts, each with a copy of the same key
  paxos acceptor --id 1 --config paxos.conf --key-file paxos.key --interface eth0`,
	}, func(cmd *cobra.Command, o node.Options) error { return node.Run(cmd.Context(), o) })
}
