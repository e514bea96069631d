package store

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/discovery"
	"paxos/internal/sys/config"
	"paxos/protocol"
	"paxos/storage"
)

const memberMoveLong = `Record the new address of a stopped server in its folder.

Run the command once for each server that moves, while that server is stopped. Then
start the server at its new address, with a cluster file that has the new addresses.
Servers that do not move can keep running; they need the new cluster file before their
next start. All values, ids and votes are preserved.

Run this command before you copy the folder to another machine: a server starts only at
the address recorded in its folder. To move back after the server has run at the new
address, copy the folder back first, then record the old address.

Never use this command on a copy of a folder whose server is running or may run again:
the copy lacks the promises that the server has made since. To create another cluster
with this list, use "paxos backup" and "paxos restore --new-cluster".`

// NewMemberMove returns the command "member move".
func NewMemberMove() *cobra.Command {
	port := uint16(config.DefaultPort)
	cmd := &cobra.Command{
		Use:         "move DIR HOST:PORT",
		Short:       "Record the new address of a stopped server in its folder",
		Long:        memberMoveLong,
		Example:     "  paxos member move data/server-2 192.168.7.2:5000\n  paxos member move data/server-2 '[2001:db8::2]:5000'",
		Annotations: cli.ExitsTo(cli.ExitCorrupt),
		Args:        cobra.ExactArgs(2),
		RunE: cli.Action(func(cmd *cobra.Command, args []string) error {
			address, err := cli.MemberAddress(args[1], port)
			if err != nil {
				return cli.Fail(cli.ExitUsage, err)
			}
			return moveStore(cmd.OutOrStdout(), args[0], address)
		}),
	}
	cmd.Flags().Uint16Var(&port, "port", port, "`PORT` of an address without one")
	return cmd
}

// moveStore records a new address in the folder of a stopped list server.
func moveStore(out io.Writer, dir, address string) error {
	folder, unfinished, err := lockStore(dir)
	if err != nil {
		return err
	}
	defer folder.Close()
	if unfinished != nil {
		return cli.Fail(cli.ExitRefused, fmt.Errorf("%s: interrupted repair; run 'paxos repair' on the folder again to finish it", dir))
	}
	id, err := storage.ReadIdentity(dir)
	if err == nil && id.Role != protocol.RoleServer {
		err = fmt.Errorf("%w: %s is the store of %s %s, which has no address", storage.ErrForeign, dir, id.Role, id.ID)
	}
	if err == nil {
		err = discovery.WriteMoved(dir, address)
	}
	if err != nil {
		return cli.Fail(cli.StoreExitCode(err), err)
	}
	fmt.Fprintf(out, "server %s moved to %s; start it there, and never run a second copy of this folder\n", id.ID, address)
	return nil
}
