package lab

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/servers"
	"paxos/internal/lab/bench"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
)

// benchFlags are the flags of the benchmark.
type benchFlags struct {
	bench.Options
	seconds float64
	servers bool
	catchUp uint64
	json    bool
}

// NewBench returns the command "bench".
func NewBench() *cobra.Command {
	var f benchFlags
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Benchmark a durable cluster on this host",
		Long: `Benchmark a durable cluster on this host.

Three acceptors, a proposer and a learner run as processes on the loopback interface,
with their stores on disk. The number of values in flight is constant. By default the
leader's process generates them; with --clients, separate client processes do. Each
line of the result is measured on a new cluster. Latency is the time from submitting a
value to its acknowledgement, when a majority has it on disk.

--servers measures three list servers instead: appends and linearizable reads of one
entry, through the Go client and with one HTTP request each, compared with an empty
HTTP handler. --catch-up fills a list and measures how a new server catches up.

The report includes the limits of the machine, measured in the same run: the time of an
fdatasync, and the number of multicast datagrams delivered per second.`,
		Example: `  paxos bench
  paxos bench --in-flight 1024 --sizes 64 --seconds 60
  paxos bench --clients 4 --rounds 3 --json
  paxos bench --servers --in-flight 64,1024 --sizes 64
  paxos bench --catch-up 20000000`,
		Annotations: cli.ExitsTo(cli.ExitUsage),
		Args:        cobra.NoArgs,
		PreRun:      servers.DropVariables(),
		RunE:        cli.Action(f.run),
	}
	flags := cmd.Flags()
	flags.Float64Var(&f.seconds, "seconds", 3, "`SECONDS` to measure each line")
	flags.IntSliceVar(&f.InFlight, "in-flight", []int{1, 64, 256, 1024}, "numbers `N,...` of values in flight; each gives a line")
	flags.IntSliceVar(&f.Sizes, "sizes", []int{16, 64, 1024}, "value sizes in `BYTES,...`; each gives a line")
	flags.IntVar(&f.Rounds, "rounds", 1, "measure each line `N` times, and report the median")
	flags.IntVar(&f.Clients, "clients", 0, "number `N` of client processes that generate load; 0: the leader's process does")
	flags.BoolVar(&f.servers, "servers", false, "measure list servers over HTTP")
	flags.Uint64Var(&f.catchUp, "catch-up", 0, "append `N` integers to two list servers, then start a third")
	flags.StringVar(&f.Dir, "data-dir", "", "`DIR` for the stores, on a disk (default: TMPDIR or /var/tmp)")
	flags.BoolVar(&f.json, "json", false, "print the result in JSON")
	cmd.AddCommand(newBenchGrowth())
	return cmd
}

func (f *benchFlags) run(cmd *cobra.Command, _ []string) error {
	if err := f.check(); err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	f.Duration, f.Status = cli.Seconds(f.seconds), terminal.NewStatus(cmd.ErrOrStderr())
	show := func(r cli.TextReport, err error) error {
		f.Status.Clear()
		if err != nil {
			return err
		}
		return cli.PrintReport(cmd, f.json, r)
	}
	switch {
	case f.catchUp > 0:
		r, err := bench.RunCatchUp(cmd.Context(), f.Options, f.catchUp)
		return show(&r, err)
	case !f.servers:
		r, err := bench.Run(cmd.Context(), f.Options)
		return show(&r, err)
	}
	for _, size := range f.Sizes {
		r, err := bench.RunServers(cmd.Context(), f.Options, size)
		if err := show(&r, err); err != nil {
			return err
		}
	}
	return nil
}

func (f *benchFlags) check() error {
	for _, n := range f.InFlight {
		most := protocol.SessionWindow * max(f.Clients, 1)
		if n < 1 || n > most {
			return fmt.Errorf("--in-flight %d: want 1 to %d", n, most)
		}
	}
	for _, n := range f.Sizes {
		if n < 1 || n > protocol.MaxPayload {
			return fmt.Errorf("--sizes %d: want 1 to %d", n, protocol.MaxPayload)
		}
	}
	if (f.servers || f.catchUp > 0) && f.Clients > 0 || f.servers && f.catchUp > 0 {
		return errors.New("only one of --clients, --servers and --catch-up can be measured at a time")
	}
	return cmp.Or(cli.CheckPositive("--seconds", f.seconds), cli.CheckMinimum("--rounds", f.Rounds, 1), cli.CheckMinimum("--clients", f.Clients, 0))
}
