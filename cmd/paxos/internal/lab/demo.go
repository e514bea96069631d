package lab

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/demo"
	"paxos/cmd/paxos/internal/servers"
	"paxos/internal/sys/terminal"
)

// demoFlags are the flags of the demo.
type demoFlags struct {
	values  int
	clients int
	dir     string
	keep    bool
	json    bool
}

// NewDemo returns the command "demo".
func NewDemo() *cobra.Command {
	var f demoFlags
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a cluster on this host, kill some of its processes, and check the result",
		Long: `Run a cluster on this host, kill some of its processes, and check the result.

Starts 3 acceptors, 2 proposers and 2 learners that communicate over multicast on the
loopback interface, with stores in a temporary folder, and clients that send random
values. During the run it kills an acceptor and the leading proposer with SIGKILL and
restarts them. Then it checks that

  - both learners printed the same values in the same order,
  - every value learned was sent, and none was learned twice,
  - every value sent was learned.

Clients receive their values in batches. Each kill follows a batch immediately, so
that values are in flight; the report shows how many. The time and rate therefore
include the time without a leader; 'paxos bench' measures performance.

The demo needs neither root nor configuration. The folder is removed at the end unless
a check fails or --keep or --data-dir is given.`,
		Example: `  paxos demo
  paxos demo --values 1000000 --clients 4
  paxos demo --data-dir /tmp/look-at-it`,
		Annotations: cli.ExitsTo(cli.ExitUsage).With(cli.ExitFailed, "a check failed, or the cluster did not work"),
		Args:        cobra.NoArgs,
		PreRun:      servers.DropVariables(),
		RunE:        cli.Action(f.run),
	}
	flags := cmd.Flags()
	flags.IntVar(&f.values, "values", 10_000, "number `N` of values that each client sends")
	flags.IntVar(&f.clients, "clients", 2, "number `N` of clients")
	flags.StringVar(&f.dir, "data-dir", "", "empty or missing folder `DIR` for stores and logs, which is kept (default: a temporary one)")
	flags.BoolVar(&f.keep, "keep", false, "keep the temporary folder also after a success")
	flags.BoolVar(&f.json, "json", false, "print the result in JSON")
	return cmd
}

func (f *demoFlags) run(cmd *cobra.Command, _ []string) error {
	if err := cmp.Or(cli.CheckMinimum("--values", f.values, 1), cli.CheckMinimum("--clients", f.clients, 1)); err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	dir, err := demoFolder(f.dir)
	if err != nil {
		return err
	}
	status := terminal.NewStatus(cmd.ErrOrStderr())
	report, err := demo.Run(cmd.Context(), demo.Options{
		Dir: dir, Clients: f.clients, Values: f.values,
		Event: func(e demo.Event) { status.Show("%s", e) },
	})
	status.Clear()
	if err == nil {
		err = cli.PrintReport(cmd, f.json, &report)
	}
	if err == nil && !report.OK() {
		err = errors.New("a check failed")
	}
	interrupted := err != nil && cmd.Context().Err() != nil
	if interrupted {
		err = errors.New("interrupted")
	}
	if f.dir == "" && !f.keep && (err == nil || interrupted) {
		return errors.Join(err, os.RemoveAll(dir))
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "Config, stores, logs and output are in %s\n", dir)
	return err
}

// demoFolder returns the folder asked for, which must be empty or missing. If none is
// asked for, it creates a temporary one.
func demoFolder(asked string) (string, error) {
	if asked == "" {
		return os.MkdirTemp("", "paxos-demo-")
	}
	found, err := os.ReadDir(asked)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", cli.Fail(cli.ExitUsage, fmt.Errorf("--data-dir: %w", err))
	}
	if len(found) > 0 {
		return "", cli.Fail(cli.ExitUsage, fmt.Errorf("--data-dir %s: folder not empty; name an empty or missing one", asked))
	}
	return asked, nil
}
