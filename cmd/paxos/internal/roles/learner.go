package roles

import (
	"context"
	"errors"
	"io"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/node"
	"paxos/protocol"
)

// NewLearner returns the command "learner".
func NewLearner() *cobra.Command {
	var from uint64
	var follow, allowGap bool
	cmd := roleCommand(protocol.RoleLearner, &cobra.Command{
		Short: "Print the learned values in order, one per line",
		Long: `Print the learned values in order, one per line.

Every learner prints the same sequence. At each start it begins with the first value,
from its own disk, then fetches the values that it missed, and continues with new ones.
Stdout gets only values, each as soon as it is learned. If the reader of stdout exits,
the learner stops.

If the list is trimmed, the output begins with the first retained value. If a later value,
or that of --from, was trimmed before the learner got it, the learner exits with code 6,
unless --allow-gap is set. Messages name indexes, which count from 0: index 7 is --from 8.`,
		Example: `  # first start: --init creates the store
  paxos learner --id 1 --config paxos.conf --init > values

  # print all values decided so far, and exit
  paxos learner --id 1 --config paxos.conf --follow=false

  # start with value 1,000,001
  paxos learner --id 1 --config paxos.conf --from 1000001`,
	}, func(cmd *cobra.Command, o node.Options) error {
		o.From, o.Once, o.AllowGap = from-1, !follow, allowGap
		return runLearner(cmd.Context(), o, cmd.OutOrStdout())
	})
	cmd.Flags().Uint64Var(&from, "from", 1, "begin with the `N`-th value; the first is 1")
	cmd.Flags().BoolVar(&follow, "follow", true, "continue with new values; false: print all decided values and exit")
	cmd.Flags().BoolVar(&allowGap, "allow-gap", false, "skip values that were trimmed before this learner got them, and log a warning")
	cli.ExitDocs(cmd.Annotations).With(cli.ExitTrimmed, cli.ExitMeanings[cli.ExitTrimmed])
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if from == 0 {
			return errors.New("--from 0: the first value is number 1")
		}
		return nil
	}
	return cmd
}

// runLearner runs a learner that prints to out. It stops when a write to out fails.
func runLearner(ctx context.Context, o node.Options, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	printer := cli.NewPrinter(ctx, out, cancel)
	o.Entries = func(_ uint64, count int, block []byte) error {
		return cli.IgnoreClosedOutput(printer.Print(count, block))
	}
	return errors.Join(node.Run(ctx, o), cli.IgnoreClosedOutput(printer.Close()))
}
