package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/lab"
	"paxos/cmd/paxos/internal/roles"
	"paxos/cmd/paxos/internal/servers"
	"paxos/cmd/paxos/internal/store"
	"paxos/inspect"
	"paxos/internal/lab/history/judge"
	"paxos/internal/lab/sim"
	"paxos/internal/lab/torture"
	"paxos/internal/server"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
)

func main() { production().main() }

// app has what the commands get from their caller.
type app struct {
	// platform has the network in which commands reach servers.
	platform platform.Platform
	// lowerPriority makes the process give way to a running node. The effect lasts until the process exits.
	lowerPriority func()
	// wrapEngine is nil, except in the tests which show that the checks of a history detect a faulty engine.
	wrapEngine func(server.Engine) server.Engine
}

func production() app { return app{platform: platform.OS{}, lowerPriority: inspect.GiveWay} }

// main runs the program as the whole process, and exits.
func (a app) main() {
	cli.AbortAtPanic()
	runtime.MemProfileRate = 0 // --pprof turns it on
	// Otherwise a write to a closed stdout kills the process. A learner whose reader has
	// exited must close its store first.
	signal.Ignore(syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	releaseSignals(ctx, stop)
	os.Exit(a.run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// repeatedWithin is how long further signals count as copies of the first one. Programs such as
// timeout(1) and npm pass a signal on to a child that also receives it through its process group.
const repeatedWithin = 500 * time.Millisecond

// releaseSignals calls release once ctx has been done for repeatedWithin. A signal then kills the process.
func releaseSignals(ctx context.Context, release func()) {
	context.AfterFunc(ctx, func() { time.AfterFunc(repeatedWithin, release) })
}

// run runs the program and returns its exit code. Answers to questions, and the file "-", come from in.
func (a app) run(ctx context.Context, args []string, in io.Reader, out, errOut io.Writer) int {
	system.KeepRelativePaths()
	root := a.newRoot()
	root.SetArgs(append([]string{}, servers.NegativeValue(args)...)) // for nil, cobra reads os.Args
	root.SetIn(in)
	root.SetOut(out)
	root.SetErr(errOut)
	cmd, err := root.ExecuteContextC(cli.Surround(ctx, a.platform, in))
	defer cli.FinishStderr(cmd)
	if err == nil {
		return cli.ExitOK
	}
	var f *cli.Failure
	if !errors.As(err, &f) { // the command did not run
		fmt.Fprintf(errOut, "%[1]s: %[2]v\nSee '%[1]s --help'.\n", cmd.CommandPath(), cmp.Or(servers.ExplainOldClient(args), err))
		return cli.ExitUsage
	}
	if !f.Logged {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s: %v\n", cmd.CommandPath(), cli.ExplainAccess(err))
	}
	return f.Code
}

func (a app) newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "paxos",
		Short: "A durable Multi-Paxos with a write-ahead log",
		Long: `A durable Multi-Paxos with a write-ahead log.

It replicates a list of values. A value is decided once a majority has it on disk, so any
process may crash and restart. List servers offer the list over HTTP. The multicast roles
deliver it over UDP: clients submit values, and every learner prints them in the same order.`,
		Example: `  # a complete cluster on this host
  paxos demo

  # list servers, which a cluster file names
  printf 'localhost:%d\n' 5001 5002 5003 > servers
  paxos start-servers servers
  paxos append servers 7

  # multicast roles, which communicate through the groups in a config file
  paxos acceptor --id 1 --config paxos.conf --init
  paxos learner --id 1 --config paxos.conf --init --out values
  seq 1000 | paxos client --id 1 --config paxos.conf`,
		Annotations: cli.ExitsTo(cli.ExitTrimmed).
			With(cli.ExitPanic, "bug in the program (a Go panic, SIGABRT); the stacks are on stderr"),
		Args:          cobra.NoArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		Version:       cli.ProgramVersion(version),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	for _, group := range []struct {
		title    string
		commands []*cobra.Command
	}{
		{"Run a cluster", []*cobra.Command{lab.NewDemo(), lab.NewPlay(), servers.NewServer(a.wrapEngine), servers.NewStartServers(), roles.NewAcceptor(), roles.NewProposer(), roles.NewLearner()}},
		{"Use a cluster", []*cobra.Command{servers.NewAppend(), servers.NewList(), roles.NewClient(), store.NewExport(), store.NewImport()}},
		{"Operate", []*cobra.Command{
			servers.NewStatus(), servers.NewHealth(), servers.NewLeader(), servers.NewMember(store.NewMemberMove()), roles.NewAcceptors(), store.NewTrim(), store.NewRetention(),
			store.NewInspect(a.lowerPriority), store.NewBackup(), store.NewRestore(), store.NewRepair(), roles.NewKeygen(),
			cli.NewCompletion(), cli.NewMan(), cli.NewVersion(),
		}},
		{"Test", []*cobra.Command{lab.NewBench(), lab.NewSim(), lab.NewTorture(), lab.NewMaelstrom()}},
	} {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for _, cmd := range group.commands {
			cmd.GroupID = group.title
			root.AddCommand(cmd)
		}
	}
	root.AddCommand(cli.HelpTopics()...)
	root.Flags().BoolP("version", "v", false, "print the version")
	root.SetVersionTemplate("paxos {{.Version}}\n")
	finish(root)
	if runtime.GOOS == "windows" {
		limitTo(root, onWindows)
	}
	root.SetFlagErrorFunc(cli.ExplainFlagError)
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		cli.WriteUsage(cmd.OutOrStderr(), cmd)
		return nil
	})
	return root
}

// flagWords are the values that some flags accept, in every command that has the flag.
var flagWords = map[string][]string{
	"log-level": {"trace", "debug", "info", "warn", "error", "off"},
	"votes":     {"adopt", "drop"},
	"format":    {"json", "text", "auto"},
	"output":    {"table", "json"},
	"only":      lab.GrowthClusters,
	"shape":     sim.Shapes(),
	"model":     judge.Models,
	"workload":  torture.Workloads(),
	"nemesis":   torture.Nemeses(),
}

// finish gives cmd and its subcommands what all commands share: the spellings of --json, the errors for wrong arguments,
// flags in the order of their definition, numbers that are read as typed, and shell completion of words and folders.
func finish(cmd *cobra.Command) {
	cmd.Flags().SortFlags = false
	cli.AcceptOutput(cmd)
	cli.ExplainArguments(cmd)
	if cmd.ValidArgsFunction == nil && cmd.ValidateArgs(nil) == nil && cmd.ValidateArgs([]string{"x"}) != nil {
		cmd.ValidArgsFunction = cobra.NoFileCompletions // cmd takes no arguments
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		cli.ReadAsTyped(f)
		if words := flagWords[f.Name]; words != nil {
			_ = cmd.RegisterFlagCompletionFunc(f.Name, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
		}
		if placeholder, _ := pflag.UnquoteUsage(f); placeholder == "DIR" {
			_ = cmd.MarkFlagDirname(f.Name)
		}
	})
	for _, c := range cmd.Commands() {
		finish(c)
	}
}

// onWindows are the commands that work on Windows: they only send requests to list servers.
var onWindows = []string{
	"paxos append", "paxos list", "paxos status", "paxos leader transfer",
	"paxos member list", "paxos member add", "paxos member promote", "paxos member remove", "paxos member replace",
	"paxos completion", "paxos version",
}

var errWindows = errors.New("this command does not run on Windows; run it in WSL2 (wsl --install)")

// limitTo makes all commands return an error, except for those with the given paths.
func limitTo(cmd *cobra.Command, paths []string) {
	for _, c := range cmd.Commands() {
		limitTo(c, paths)
	}
	if cmd.Runnable() && !cmd.HasSubCommands() && !slices.Contains(paths, cmd.CommandPath()) {
		cmd.Args = func(*cobra.Command, []string) error { return cli.Fail(cli.ExitUsage, errWindows) }
	}
}

// version is set by the linker (-X main.version=v1.2.3).
var version string
