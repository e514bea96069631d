package lab

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/servers"
	"paxos/internal/lab/history"
	"paxos/internal/lab/history/judge"
	"paxos/internal/lab/torture"
	"paxos/internal/sys/terminal"
)

// tortureFlags are the flags of a torture run.
type tortureFlags struct {
	torture.Options
	json bool
}

// tortureRoot is the default parent folder of runs.
const tortureRoot = "paxos-torture"

// NewTorture returns the command "torture".
func NewTorture() *cobra.Command {
	var f tortureFlags
	cmd := &cobra.Command{
		Use:   "torture",
		Short: "Inject faults into a real cluster under load, and check its history",
		Long: `Inject faults into a real cluster under load, and check its history.

Starts a cluster of real processes on this host with clients, while nemeses inject faults.
At the end all faults are removed, the cluster must accept commands again, the final state
is read from every member, and everything is checked. Names follow Jepsen's.

Workloads:
  append    clients append to the list of list servers, in every supported way, and read
            it: the history must be linearizable
  register  clients write and read the last value of that list: the history must be
            linearizable
  roles     clients submit values to the multicast roles (--nodes acceptors, 2
            proposers, 2 learners): all learners learn the same sequence, with every
            acknowledged value exactly once and in the order of its client
  kv        clients read, write, compare-and-set and delete a few keys of a key-value
            store, which can be any program that implements docs/internals/torture.md (--program
            PATH): each key must be linearizable

Nemeses (--nemesis takes several, separated by commas):
` + torture.NemesisHelp() + `

At every --nemesis-interval a random nemesis starts or stops. As root, the members run in
separate network namespaces; without root they run on the loopback interface, and only
kill, pause, trim, damage, wipe-majority and operator are available.

power needs root, loop devices, and mkfs.ext4 or mkfs.xfs. Each store is on a file system that
the run creates, and shuts down without a flush; it refuses all others. With damage or operator,
cuts also interrupt rebuilds and restores. A disk's own cache is not covered.

damage and wipe-majority need list servers, and work in rounds. A round stops all other
nemeses, and ends when all servers are whole again. If a damaged server asks for an
operator, the nemesis runs 'paxos repair rebuild'. The verdict counts these rounds.

operator works in rounds, too, but under the active faults. It changes members, backs up,
restores, repairs and trims, also with the wrong target, folder or backup, twice, or
interrupted. No command may lose a value, split the list, take a working majority away, or
report a success that is not true. It needs list servers, or the program kvnode
(docs/internals/torture.md). Its commands are in logs/operator.log.

The run's folder contains its settings, the logs of all members, the history in Jepsen's
format (history.edn) and as transactions for Elle (elle.edn, not with kv), the verdict,
porcupine's visualization, and plots. If a check fails, the stores are kept too.`,
		Example: `  paxos torture --nemesis kill,pause
  sudo paxos torture --workload roles --nemesis all --time-limit 5m
  sudo paxos torture --nodes 5 --nemesis partition-majority-ring --nemesis-interval 3s --seed 7
  sudo paxos torture --workload kv --program ./kv --nemesis all
  sudo paxos torture --nemesis power --nemesis-interval 500ms
  paxos torture --nemesis damage --rounds 200 --time-limit 1h --nemesis-interval 100ms --rate 500
  sudo paxos torture --nemesis all,operator --earlier ./paxos-old --nemesis-interval 1s --rate 200
  paxos torture check paxos-torture/*/history.edn
  paxos torture serve`,
		Annotations: cli.ExitsTo(cli.ExitUsage).With(cli.ExitOK, "all checks passed").With(cli.ExitFailed, "a check failed: the cluster violated a guarantee").
			With(cli.ExitUsage, "invalid flags, run incomplete, or check inconclusive because it timed out"),
		Args:   cobra.NoArgs,
		PreRun: servers.DropVariables(),
		RunE:   cli.Action(f.run),
	}
	f.register(cmd)
	cmd.AddCommand(newTortureCheckCommand(), newTortureServeCommand())
	return cmd
}

func (f *tortureFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.Workload, "workload", torture.Append, "`WORKLOAD` of the clients: "+strings.Join(torture.Workloads(), ", "))
	flags.StringVar(&f.Program, "program", "", "with --workload kv: `PATH` of the program to run as a node")
	flags.StringVar(&f.Earlier, "earlier", "", "with --nemesis operator: `PATH` of the previous release of paxos, or of --program, for upgrades and downgrades")
	flags.IntVar(&f.Nodes, "nodes", 3, "number `N` of list servers, acceptors, or nodes of the program")
	flags.IntVar(&f.Concurrency, "concurrency", 8, "number `N` of clients, each with one operation at a time")
	flags.Float64Var(&f.Rate, "rate", 2000, "at most about `N` operations per second, for all clients together; 0: unlimited")
	flags.DurationVar(&f.TimeLimit, "time-limit", time.Minute, "`DURATION` of the load and the faults")
	flags.IntVar(&f.Rounds, "rounds", 0, "end the load and the faults after `N` faults, if that is before --time-limit; 0: no limit")
	flags.StringSliceVar(&f.Nemeses, "nemesis", []string{"none"}, "`FAULTS` to inject, separated by commas")
	flags.DurationVar(&f.Interval, "nemesis-interval", 5*time.Second, "`DURATION` between two actions of the nemeses")
	flags.Uint64Var(&f.Seed, "seed", 0, "random `SEED` of clients and nemeses; 0: a random one")
	flags.StringVar(&f.Dir, "dir", "", "empty or missing folder `DIR` for the run (default: "+tortureRoot+"/TIME-WORKLOAD-NEMESIS)")
	flags.BoolVar(&f.json, "json", false, "print the verdict in JSON")
}

func (f *tortureFlags) run(cmd *cobra.Command, _ []string) error {
	if f.Dir == "" {
		f.Dir = torture.DefaultDir(tortureRoot, &f.Options, time.Now())
	}
	for f.Seed == 0 {
		f.Seed = rand.Uint64()
	}
	status := terminal.NewStatus(cmd.ErrOrStderr())
	f.Progress = func(p torture.Progress) { status.Show("%s", f.describe(p)) }
	result, err := torture.Run(cmd.Context(), f.Options)
	status.Clear()
	if result.Dir != "" && !errors.Is(err, torture.ErrUsage) {
		fmt.Fprintf(cmd.ErrOrStderr(), "Seed %d; the run's folder is %s\n", f.Seed, result.Dir)
	}
	if err == nil {
		err = cli.PrintReport(cmd, f.json, &result)
	}
	switch {
	case err != nil:
		return cli.Fail(cli.ExitUsage, err)
	case result.Valid == judge.Unknown:
		return cli.Fail(cli.ExitUsage, errors.New("check inconclusive: timed out"))
	case !result.OK():
		return cli.Fail(cli.ExitFailed, errors.New("a check failed"))
	}
	return nil
}

// describe returns the status line of a run.
func (f *tortureFlags) describe(p torture.Progress) string {
	harm := ""
	if len(p.Active) > 0 {
		harm = "; " + strings.Join(p.Active, ", ")
	}
	count := func(t history.Type) string { return terminal.Number(p.Counts[t]) }
	return fmt.Sprintf("%s, %d s of %d: %s done, %s refused, %s failed, %s unknown%s", p.Phase, int(p.Elapsed.Seconds()), int(f.TimeLimit.Seconds()),
		count(history.OK), count(history.Refused), count(history.Fail), count(history.Info), harm)
}
