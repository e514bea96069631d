package roles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/lines"
	"paxos/internal/node"
	"paxos/internal/sys/input"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

// NewLearner returns the command "learner".
func NewLearner() *cobra.Command {
	var from uint64
	var out string
	var follow, allowGap bool
	cmd := roleCommand(protocol.RoleLearner, &cobra.Command{
		Short: "Print the learned values in order, one per line",
		Long: `Print the learned values in order, one per line.

Every learner prints the same sequence. At each start it begins with the first value,
from its own disk, then fetches the values that it missed, and continues with new ones.
Stdout gets only values, each as soon as it is learned. If the reader of stdout exits,
the learner stops at its next write.

If the list is trimmed, the output begins with the first retained value. The learner exits
with code 6 if it would skip a value: that of --from, or one after those that it has printed,
in this run or an earlier one. It does so at each start, until --allow-gap or a later
--from accepts the gap. Messages name indexes, which count from 0: index 7 is --from 8.

With --out, each start continues the file, so it has every value once, also after a crash,
and keeps those that the list has trimmed. FILE.position and FILE.tail record how far it is.
A file that cannot be continued is kept as FILE.before-TIME.

To rotate FILE, rename it, whether the learner runs or not; no signal is needed. A new FILE
continues with the next value. Do not truncate FILE or compress it at once: that can lose
values, and logs a warning. To begin anew, or at --from, delete FILE and FILE.position.
With --follow=false, a FILE that was removed or emptied begins anew, unless the learner finds
it in the same folder under a name such as FILE.1.

With --follow=false, exit code 0 means that the output has all values that were decided
before the start. If no leader confirms the end of the list within 3 s, or a signal stops the
learner, it exits with 1 after the values that it has.`,
		Example: `  # first start: --init creates the store
  paxos learner --id 1 --config paxos.conf --init

  # print all values decided so far, and exit
  paxos learner --id 1 --config paxos.conf --follow=false

  # write to a file, which each start continues
  paxos learner --id 1 --config paxos.conf --out values

  # start with value 1,000,001
  paxos learner --id 1 --config paxos.conf --from 1000001`,
	}, func(cmd *cobra.Command, o node.Options) error {
		o.From, o.Once, o.AllowGap = from-1, !follow, allowGap
		o.FromZero = cmd.Flags().Changed("from")
		if out != "" && out != input.Stdin {
			return runLearnerToFile(cmd.Context(), o, out)
		}
		return runLearner(cmd.Context(), o, cmd.OutOrStdout())
	})
	cmd.Flags().Uint64Var(&from, "from", 1, "begin with the `N`-th value; the first is 1; without the flag: the first retained one")
	cmd.Flags().StringVar(&out, "out", "", "write to `FILE`, and continue it at each start (default: stdout)")
	cmd.Flags().BoolVar(&follow, "follow", true, "continue with new values; false: print all decided values and exit")
	cmd.Flags().BoolVar(&allowGap, "allow-gap", false, "skip values that were trimmed before this learner got them, and log a warning")
	cli.ExitDocs(cmd.Annotations).With(cli.ExitTrimmed, cli.ExitMeanings[cli.ExitTrimmed])
	cli.ExitDocs(cmd.Annotations).With(cli.ExitOK, "success, or clean shutdown by SIGTERM or SIGINT unless --follow=false")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		if err == nil && !follow && cmd.Context().Err() != nil {
			return cli.Fail(cli.ExitFailed, errors.New("interrupted; the output may lack decided values"))
		}
		return err
	}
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
	o.Flush = func(uint64) bool { return printer.Flush() == nil } // Close returns the error
	return errors.Join(node.Run(ctx, o), cli.IgnoreClosedOutput(printer.Close()))
}

// runLearnerToFile runs a learner that continues the file at path.
func runLearnerToFile(ctx context.Context, o node.Options, path string) error {
	ifGone := lines.ContinueIfGone
	if o.Once {
		ifGone = lines.BeginIfGone // scripts remove the file to get all values again
	}
	file, err := lines.OpenFile(path, ifGone, func() (string, error) { return storeID(o.DataDir) }, o.Log)
	if err != nil {
		return outError(err)
	}
	if next, ok := file.Next(); ok {
		o.From = next
		o.FromZero = true
	}
	file.AllowGap = o.AllowGap || o.FromZero
	o.Entries = file.Write
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	o.Flush = func(next uint64) bool {
		err := file.Flush(next)
		if err != nil {
			cancel() // Close returns the error
		}
		return err == nil
	}
	go func() {
		defer cancel()
		for file.Poll() == nil { // Close returns the error, or causes one
			time.Sleep(lines.PollEvery)
		}
	}()
	return cmp.Or(node.Run(ctx, o), file.Close())
}

// storeID returns the id of the store in dir. Its only error is a failed read, which might not recur when the
// store is opened: the file would then pass for that of another store. The start reports all other errors.
func storeID(dir string) (string, error) {
	id, err := storage.ReadIdentity(dir)
	if errors.Is(err, syscall.EIO) || vfs.TooManyFiles(err) || cli.StoreExitCode(err) == cli.ExitStorage {
		return "", err
	}
	return id.Store.String(), nil
}

// outError describes an error in opening the file of --out. Only a wrong path is wrong usage, which supervisors do not retry.
func outError(err error) error {
	err = fmt.Errorf("--out: %w", err)
	for _, wrong := range []error{lines.ErrNotRegular, fs.ErrNotExist, fs.ErrPermission, syscall.ENOTDIR, syscall.ELOOP, syscall.ENAMETOOLONG} {
		if errors.Is(err, wrong) {
			return cli.Fail(cli.ExitUsage, err)
		}
	}
	return err
}
