package roles

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/node"
	"paxos/protocol"
)

// acceptorsFlags are the flags of all acceptors commands.
type acceptorsFlags struct {
	Flags
	timeout float64
	json    bool
}

// NewAcceptors returns the command "acceptors".
func NewAcceptors() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "acceptors",
		Short: "List, add and remove acceptors",
		Long: `List, add and remove acceptors.

A new cluster has acceptors 1 to acceptor_count (3). After the first start the list
itself records the members, and acceptor_count must not change. To add an acceptor, run
"add" with a number that was never used, then start it with 'paxos acceptor --join': it
copies the list and votes once it has caught up. When "remove" returns, the acceptor may
be stopped. All of these commands can be repeated safely. They need a leading proposer
and a majority of the acceptors. A removal is refused unless a majority of the remaining
voters is reachable and up to date.

With --json they print {"acceptors":[{"id":1,"voter":true}],"changing":false}.`,
		Example: `  # replace acceptor 1, which is lost
  paxos acceptors add 4 --config paxos.conf
  paxos acceptor --id 4 --config paxos.conf --join    # on the new host
  paxos acceptors list --config paxos.conf            # until 4 votes
  paxos acceptors remove 1 --config paxos.conf`,
	},
		newAcceptorsList(),
		acceptorsCommand("add ID", "Add an acceptor, and print the members", "  paxos acceptors add 4 --config paxos.conf", (*node.Observer).AddAcceptor),
		newAcceptorsRemove(),
	)
}

func newAcceptorsList() *cobra.Command {
	cmd := acceptorsCommand("list", "Print the acceptors", "  paxos acceptors list --config paxos.conf", nil)
	cmd.Long += `

It prints the members, whether they run or not. 'paxos status --config FILE' shows which
of them answer, and needs neither a leader nor a majority.`
	return cmd
}

func newAcceptorsRemove() *cobra.Command {
	var force bool
	cmd := acceptorsCommand("remove ID", "Remove an acceptor, and print the members", "  paxos acceptors remove 1 --config paxos.conf",
		func(o *node.Observer, ctx context.Context, id protocol.NodeID) error {
			if force {
				return o.ForceRemoveAcceptor(ctx, id)
			}
			return o.RemoveAcceptor(ctx, id)
		})
	cmd.Flags().BoolVar(&force, "force", false, cli.ForceRemovalUsage)
	return cmd
}

// acceptorsChange adds or removes an acceptor.
type acceptorsChange func(o *node.Observer, ctx context.Context, id protocol.NodeID) error

// acceptorsCommand returns a subcommand of acceptors. do is nil for list, which takes no ID.
func acceptorsCommand(use, short, example string, do acceptorsChange) *cobra.Command {
	f := acceptorsFlags{Flags: Flags{LogLevel: "warn"}}
	cmd := &cobra.Command{
		Use:         use + " [[--config] FILE]",
		Short:       short,
		Long:        short + ".",
		Example:     example,
		Annotations: cli.ExitsTo(cli.ExitUsage),
		RunE:        cli.Action(func(cmd *cobra.Command, args []string) error { return f.run(cmd, args, do) }),
	}
	f.RegisterNetwork(cmd)
	cli.FlagsAsArguments(cmd, len(strings.Fields(use))-1, "config")
	cmd.Flags().Float64Var(&f.timeout, "timeout", cli.DefaultTimeout, "`SECONDS` to wait for a response")
	cmd.Flags().BoolVar(&f.json, "json", false, "print the result in JSON")
	return cmd
}

func (f *acceptorsFlags) run(cmd *cobra.Command, args []string, do acceptorsChange) (err error) {
	var id protocol.NodeID
	if do != nil {
		if id, err = cli.NodeID(args[0]); err != nil {
			return err
		}
	}
	timeout, err := cli.TimeoutOf(f.timeout)
	if err != nil {
		return err
	}
	o, err := f.Observer(cmd)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), timeout, fmt.Errorf("no answer within %s", timeout))
	defer cancel()
	return errors.Join(f.do(ctx, cmd.OutOrStdout(), o, id, do), o.Stop())
}

// Observer is a node.Observer with the settings of its cluster.
type Observer struct {
	*node.Observer
	settings settings
	link     link
}

// Observer joins the network as a learner with a random id that no member has.
func (f *Flags) Observer(cmd *cobra.Command) (*Observer, error) {
	f.id = observerID()
	s, err := f.resolve(cmd, protocol.RoleLearner)
	if err != nil {
		return nil, err
	}
	l, err := s.open()
	if err != nil {
		return nil, err
	}
	o, err := node.StartObserver(node.Options{Self: s.self, Cluster: s.cluster, Quorum: s.quorum, Transport: l.transport, Network: l.describe, Log: s.log})
	if err != nil {
		return nil, err
	}
	return &Observer{Observer: o, settings: s, link: l}, nil
}

// Unreachable describes the error of a request that the cluster has not answered.
func (o *Observer) Unreachable(err error) error {
	return fmt.Errorf("no leading proposer with a majority of the acceptors can be reached: %w (%s)", err, o.link.describe())
}

// observerID returns a random id from the upper half of the range, which no role uses.
func observerID() uint32 { return 1<<31 | rand.Uint32() }

// do makes the change, if there is one, and prints the acceptors.
func (f *acceptorsFlags) do(ctx context.Context, out io.Writer, o *Observer, id protocol.NodeID, change acceptorsChange) error {
	// Ask first, to distinguish a cluster that does not answer from a
	// change that does not complete.
	if _, _, err := o.Acceptors(ctx); err != nil {
		return o.Unreachable(err)
	}
	if change != nil {
		if err := change(o.Observer, ctx, id); err != nil {
			return fmt.Errorf("acceptor %s: %w", id, err)
		}
	}
	members, changing, err := o.Acceptors(ctx)
	if err != nil {
		return fmt.Errorf("list the acceptors: %w", err)
	}
	if !f.json {
		return writeAcceptors(out, members, changing)
	}
	report := AcceptorsJSON{Changing: changing}
	for _, m := range members {
		report.Acceptors = append(report.Acceptors, acceptorJSON{m.ID, m.Voter})
	}
	return json.NewEncoder(out).Encode(report)
}

// AcceptorsJSON is the output of --json.
type AcceptorsJSON struct {
	Acceptors []acceptorJSON `json:"acceptors"`
	Changing  bool           `json:"changing"`
}

type acceptorJSON struct {
	ID    protocol.NodeID `json:"id"`
	Voter bool            `json:"voter"`
}

func writeAcceptors(out io.Writer, members []node.Member, changing bool) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "ID\tVOTES")
	for _, m := range members {
		fmt.Fprintf(t, "%s\t%s\n", m.ID, cli.VotesText(m.Voter))
	}
	if changing {
		fmt.Fprintln(t, cli.ChangingText)
	}
	return t.Flush()
}
