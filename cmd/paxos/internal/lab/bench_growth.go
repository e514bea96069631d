package lab

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/servers"
	"paxos/internal/lab/bench"
	"paxos/internal/lab/local/process"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
)

// growthFlags are the flags of `paxos bench growth`.
type growthFlags struct {
	bench.GrowthOptions
	only  string
	plots string
	json  bool
}

func newBenchGrowth() *cobra.Command {
	var f growthFlags
	cmd := &cobra.Command{
		Use:   "growth",
		Short: "Measure whether commands get slower as the list or the number of sessions grows",
		Long: `Measure whether commands get slower as the list or the number of sessions grows.

There is one long run of the multicast roles (3 acceptors, a proposer, a learner) and
one of three list servers, each on a new cluster that keeps the complete list. After
every --every commands it records rate, latency, the CPU time of all processes, and
the memory and store size of each. At the end the cluster alternates with a new one,
one sample each, so that other load on the machine affects both. Shorter runs follow,
on new clusters with --sessions open sessions, of which all but one are idle and have
their last values scattered over the list. They alternate with a new cluster too.

Growth is the CPU time per command in the last quarter of a run divided by that in the
first quarter, and for the alternating samples divided by that of the new cluster.
Compare CPU time and memory: rates and latencies also depend on other load.
10,000,000 commands of 64 bytes need about 4 GB of disk space.

With --retain-bytes or --retain-entries, all clusters have that retention policy. Disk,
memory and CPU time must then stay flat, however much passes through the list.

With --memory-limit, Linux refuses each process of a cluster more memory than that, and
the report gives the size of the values as a multiple of it. The limit (RLIMIT_DATA) needs
no root. It covers the heap and the stacks of threads, used or not, but not the page cache.
The Go runtime takes 64 MiB of it at the start. The run fails if a process reaches it.`,
		Example: `  nice paxos bench growth --plots plots
  paxos bench growth --commands 1000000 --every 50000 --only servers --sessions 0 --json

  # 7.6 times the memory limit
  paxos bench growth --memory-limit 256MiB --size 1024 --commands 2000000 --sessions 0 --turns 0

  # 20 times the retained size
  paxos bench growth --retain-bytes 100MiB --size 1024 --commands 2048000 --every 51200 --sessions 0 --turns 0`,
		Annotations: cli.ExitsTo(cli.ExitUsage),
		Args:        cobra.NoArgs,
		PreRun:      servers.DropVariables(),
		RunE:        cli.Action(f.run),
	}
	flags := cmd.Flags()
	flags.Uint64Var(&f.Commands, "commands", 10_000_000, "number `N` of commands in a long run")
	flags.Uint64Var(&f.Every, "every", 250_000, "number `N` of commands in a sample")
	flags.IntVar(&f.Turns, "turns", 15, "after a long run, alternate `N` samples with a new cluster, and half as many after other runs; 0: none")
	flags.IntVar(&f.InFlight, "in-flight", 1024, "number `N` of commands in flight")
	flags.IntVar(&f.Bytes, "size", 64, "value size in `BYTES`")
	flags.IntSliceVar(&f.Sessions, "sessions", []int{1, 16, 128, protocol.MaxSessions}, "numbers `N,...` of sessions; each gives a run; 0: none")
	flags.Uint64Var(&f.SessionCommands, "session-commands", 1_000_000, "number `N` of commands in each run with --sessions")
	flags.Var((*cli.SizeLimit)(&f.Retention.MaxBytes), "retain-bytes", "retain values of at most this `SIZE`, such as 100MiB; 0: no limit")
	flags.Uint64Var(&f.Retention.MaxEntries, "retain-entries", 0, "retain at most `N` values; 0: no limit")
	flags.Var((*cli.SizeLimit)(&f.MemoryLimit), "memory-limit", "limit the memory of each process to this `SIZE`, such as 256MiB; 0: no limit")
	flags.StringVar(&f.only, "only", "", "measure only `WHAT`: roles or servers (default: both)")
	flags.StringVar(&f.plots, "plots", "", "write SVG plots to `DIR`")
	flags.StringVar(&f.Dir, "data-dir", "", "`DIR` for the stores, on a disk (default: TMPDIR or /var/tmp)")
	flags.BoolVar(&f.json, "json", false, "report in JSON, with all samples")
	return cmd
}

// GrowthClusters are the values of --only.
var GrowthClusters = []string{"roles", "servers"}

func (f *growthFlags) run(cmd *cobra.Command, _ []string) error {
	if err := f.check(); err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	f.Clusters = map[string][]string{
		"": {bench.GrowthRoles, bench.GrowthServers}, "roles": {bench.GrowthRoles}, "servers": {bench.GrowthServers},
	}[f.only]
	f.Status = terminal.NewStatus(cmd.ErrOrStderr())
	report, err := bench.RunGrowth(cmd.Context(), f.GrowthOptions)
	f.Status.Clear()
	if errors.Is(err, process.ErrMemoryLimit) {
		return fmt.Errorf("%w at the limit of %s; raise --memory-limit, or lower --in-flight, --size or --sessions", err, cli.BytesText(int64(f.MemoryLimit)))
	}
	if err != nil {
		return err
	}
	if f.plots != "" {
		if err := report.WritePlots(f.plots); err != nil {
			return err
		}
	}
	return cli.PrintReport(cmd, f.json, &report)
}

func (f *growthFlags) check() error {
	switch {
	case f.InFlight < 1 || f.InFlight > protocol.SessionWindow:
		return fmt.Errorf("--in-flight %d: want 1 to %d", f.InFlight, protocol.SessionWindow)
	case f.Bytes < 1 || f.Bytes > protocol.MaxPayload-2: // a list server stores it in quotes
		return fmt.Errorf("--size %d: want 1 to %d", f.Bytes, protocol.MaxPayload-2)
	case f.Every < 1:
		return fmt.Errorf("--every %d: want at least 1", f.Every)
	case f.Commands < f.Every:
		return fmt.Errorf("--commands %d: want at least one sample, which is --every %d; lower that too", f.Commands, f.Every)
	case f.SessionCommands < 1:
		return fmt.Errorf("--session-commands %d: want at least 1", f.SessionCommands)
	case f.Turns < 0:
		return fmt.Errorf("--turns %d: want at least 0", f.Turns)
	case f.only != "" && !slices.Contains(GrowthClusters, f.only):
		return fmt.Errorf("--only %q: want one of %s", f.only, strings.Join(GrowthClusters, ", "))
	}
	if err := process.CheckMemoryLimit(f.MemoryLimit); err != nil {
		return fmt.Errorf("--memory-limit: %w", err)
	}
	f.Sessions = slices.DeleteFunc(f.Sessions, func(n int) bool { return n == 0 })
	for _, n := range f.Sessions {
		if n < 1 || n > protocol.MaxSessions {
			return fmt.Errorf("--sessions %d: want 1 to %d", n, protocol.MaxSessions)
		}
	}
	return nil
}
