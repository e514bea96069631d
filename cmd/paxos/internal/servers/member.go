package servers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
	"paxos/server/listclient"
)

// NewMember returns the command "member". The subcommand move changes a store, so the caller supplies it.
func NewMember(move *cobra.Command) *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "member",
		Short: "List, add, remove and move list servers",
		Long: `List, add, remove and move list servers.

The cluster file names the servers to contact. To add a server, run "add", then start it
with "paxos server --join": it copies the list and votes once it has caught up. With
--learner, it does not vote until "promote"; with --witness, it votes but holds no list.
When "remove" returns, the server may be stopped. "replace" adds the new server, waits until
it votes, and removes the old one; start the new server while the command waits. All of
these commands can be repeated safely. A removal is refused unless a majority of the
remaining voters is reachable and up to date.

A server whose address changes keeps its store, id and vote: "move" records the new
address in its folder.`,
		Example: `  paxos member list servers
  paxos member add servers n4:5000
  paxos member add servers n5:5000 --learner
  paxos member promote servers 5
  paxos member remove servers 2
  paxos member replace servers 2 n4:5000
  paxos member move data/server-2 192.168.7.2:5000`,
	},
		memberCommand("list FILE", "Print the members", "  paxos member list servers", listMembers),
		newMemberAdd(),
		memberCommand("promote FILE ID", "Give a learner its vote once it has caught up, and print the members", "  paxos member promote servers 5", promoteMember),
		newMemberRemove(),
		memberCommand("replace FILE ID HOST:PORT", "Replace a server with another one, and print the members", "  paxos member replace servers 2 n4:5000", replaceMember),
		move,
	)
}

// memberArgs are the arguments ID and HOST:PORT of a subcommand of member, if it has them.
type memberArgs struct {
	id      protocol.NodeID
	address string
}

// change makes a change of the members, or none, and returns the members.
type change func(ctx context.Context, c *listclient.Client, a memberArgs) (listclient.Membership, error)

// memberCommand returns a subcommand of member, with the arguments that use names.
func memberCommand(use, short, example string, do change) *cobra.Command {
	var f cli.ListFlags
	var asJSON bool
	names := strings.Fields(use)[1:]
	cmd := &cobra.Command{
		Use:         use,
		Short:       short,
		Long:        short + ".",
		Example:     example,
		Annotations: cli.ExitsTo(cli.ExitUsage),
		Args:        cobra.ExactArgs(len(names)),
		RunE: cli.Action(func(cmd *cobra.Command, args []string) (err error) {
			var a memberArgs
			for i, name := range names {
				switch name {
				case "ID":
					a.id, err = cli.NodeID(args[i])
				case "HOST:PORT":
					a.address, err = cli.MemberAddress(args[i], f.Port)
				}
				if err != nil {
					return cli.Fail(cli.ExitUsage, err)
				}
			}
			return f.Call(cmd.Context(), args[0], func(ctx context.Context, c *listclient.Client) error {
				m, err := do(ctx, c, a)
				if failed, ok := errors.AsType[*listclient.Error](err); ok && failed.Code == "timeout" {
					return fmt.Errorf("%w; a server may be down, behind or short of disk space: see paxos status %s", err, terminal.ShellWords(args[0]))
				}
				if err != nil {
					return err
				}
				if asJSON {
					return json.NewEncoder(cmd.OutOrStdout()).Encode(m)
				}
				return writeMembers(cmd.OutOrStdout(), m)
			})
		}),
	}
	f.Register(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the result in JSON")
	return cmd
}

func newMemberAdd() *cobra.Command {
	var learner, witness bool
	cmd := memberCommand("add FILE HOST:PORT", "Add a server, and print the members", "  paxos member add servers n4:5000\n  paxos member add servers n5:5000 --learner",
		func(ctx context.Context, c *listclient.Client, a memberArgs) (listclient.Membership, error) {
			switch {
			case learner && witness:
				return listclient.Membership{}, cli.Fail(cli.ExitUsage, errors.New("--learner and --witness exclude each other"))
			case learner:
				return c.AddMemberAs(ctx, a.address, protocol.KindLearner)
			case witness:
				return c.AddMemberAs(ctx, a.address, protocol.KindWitness)
			}
			return c.AddMember(ctx, a.address)
		})
	cmd.Flags().BoolVar(&learner, "learner", false, "the server replicates and serves the list, but does not vote until it is promoted")
	cmd.Flags().BoolVar(&witness, "witness", false, "the server votes, but holds no list; start it with 'paxos server --witness'")
	return cmd
}

func newMemberRemove() *cobra.Command {
	var force bool
	cmd := memberCommand("remove FILE ID", "Remove a server, and print the members", "  paxos member remove servers 2",
		func(ctx context.Context, c *listclient.Client, a memberArgs) (listclient.Membership, error) {
			if force {
				return c.ForceRemoveMember(ctx, a.id)
			}
			return c.RemoveMember(ctx, a.id)
		})
	cmd.Flags().BoolVar(&force, "force", false, cli.ForceRemovalUsage)
	return cmd
}

func listMembers(ctx context.Context, c *listclient.Client, _ memberArgs) (listclient.Membership, error) {
	return c.Members(ctx)
}

func promoteMember(ctx context.Context, c *listclient.Client, a memberArgs) (listclient.Membership, error) {
	return c.PromoteMember(ctx, a.id)
}

func replaceMember(ctx context.Context, c *listclient.Client, a memberArgs) (listclient.Membership, error) {
	return c.ReplaceMember(ctx, a.id, a.address)
}

// memberText returns the table cell that shows whether a member votes, and its kind.
func memberText(m listclient.Member) string {
	switch {
	case m.Kind == protocol.KindLearner:
		return "no: learner"
	case m.Kind != "" && m.Voter:
		return "yes: " + string(m.Kind)
	}
	return cli.VotesText(m.Voter)
}

func writeMembers(out io.Writer, m listclient.Membership) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "ID\tADDRESS\tVOTES")
	for _, member := range m.Members {
		fmt.Fprintf(t, "%s\t%s\t%s\n", member.ID, member.Address, memberText(member))
	}
	if m.Changing {
		fmt.Fprintln(t, cli.ChangingText)
	}
	return t.Flush()
}
