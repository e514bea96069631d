package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"syscall"

	"github.com/spf13/cobra"

	"paxos/inspect"
)

func main() {
	abortAtPanic()
	tuneMemory()
	lowerPriority = inspect.GiveWay
	// Otherwise a write to a closed stdout kills the process. A learner whose reader has
	// exited must close its store first.
	signal.Ignore(syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	context.AfterFunc(ctx, stop) // a second signal kills the process
	os.Exit(run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// run runs the program and returns its exit code. Answers to questions come from in. A file
// named "-" is the standard input of the process, which has only one reader (package input).
func run(ctx context.Context, args []string, in io.Reader, out, errOut io.Writer) int {
	root := newRoot()
	root.SetArgs(append([]string{}, negativeValue(args)...)) // for nil, cobra reads os.Args
	root.SetIn(in)
	root.SetOut(out)
	root.SetErr(errOut)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	var f *failure
	if !errors.As(err, &f) { // the command did not run
		fmt.Fprintf(errOut, "%[1]s: %[2]v\nSee '%[1]s --help'.\n", cmd.CommandPath(), err)
		return exitUsage
	}
	if !f.logged {
		fmt.Fprintf(errOut, "%s: %v\n", cmd.CommandPath(), err)
	}
	return f.code
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "paxos",
		Short: "Durable atomic broadcast over IP multicast, and a replicated list over HTTP",
		Long: `Durable atomic broadcast over IP multicast, and a replicated list over HTTP.

Clients submit values. A value is decided once a majority of the acceptors has it on disk,
and every learner prints the same values in the same order. Any process may crash and
restart.

'paxos demo' runs a complete cluster on this host. 'paxos server' and 'paxos start-servers'
run list servers; 'append', 'list', 'status', 'leader' and 'member' send requests to them.
These commands read a cluster file. The multicast roles communicate through the groups in a
config file.

Wherever a command takes a file, "-" is standard input or output, and "./-" a file of
that name. Folders, journals, and the token and certificates of 'start-servers' need real
names. Text files are UTF-8, or UTF-16 with a byte-order mark, with any line ends.`,
		Example: `  paxos demo
  paxos acceptor --id 1 --config paxos.conf --init
  paxos learner --id 1 --config paxos.conf --init > values
  seq 1000 | paxos client --id 1 --config paxos.conf

  printf 'localhost:%d\n' 5001 5002 5003 > servers
  paxos start-servers servers
  paxos append servers 7`,
		Annotations: exitsTo(exitCorrupt).
			with(exitPanic, "bug in the program (a Go panic, SIGABRT); the stacks are on stderr"),
		Args:          cobra.NoArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	for _, group := range []struct {
		title    string
		commands []*cobra.Command
	}{
		{"Run a cluster", []*cobra.Command{newDemo(), newPlay(), newServer(), newStartServers(), newAcceptor(), newProposer(), newLearner()}},
		{"Use a cluster", []*cobra.Command{newAppend(), newList(), newClient(), newExport(), newImport()}},
		{"Operate", []*cobra.Command{
			newStatus(), newHealth(), newLeader(), newMember(), newAcceptors(), newInspect(), newBackup(), newRestore(), newRepair(), newKeygen(),
			newCompletion(), newMan(), newVersion(),
		}},
		{"Test", []*cobra.Command{newBench(), newSim(), newTorture(), newMaelstrom()}},
	} {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for _, cmd := range group.commands {
			cmd.GroupID = group.title
			root.AddCommand(cmd)
		}
	}
	root.AddCommand(helpTopics()...)
	completeWords(root)
	if runtime.GOOS == "windows" {
		limitTo(root, onWindows)
	}
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return errors.New(parsing.ReplaceAllString(err.Error(), "")) })
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		writeUsage(cmd.OutOrStderr(), cmd)
		return nil
	})
	return root
}

// parsing matches strconv's prefix in the error of a flag, which already names the flag and its argument.
var parsing = regexp.MustCompile(`strconv\.\w+: parsing ".*": `)

// flagWords are the values that some flags accept, in every command that has the flag.
var flagWords = map[string][]string{
	"log-level": {"trace", "debug", "info", "warn", "error", "off"},
	"votes":     {"adopt", "drop"},
	"format":    {"json", "text", "auto"},
}

// completeWords makes shell completion offer the values of arguments and flags instead of
// file names, for cmd and its subcommands.
func completeWords(cmd *cobra.Command) {
	if cmd.ValidArgsFunction == nil && cmd.ValidateArgs(nil) == nil && cmd.ValidateArgs([]string{"x"}) != nil {
		cmd.ValidArgsFunction = cobra.NoFileCompletions // cmd takes no arguments
	}
	for flag, words := range flagWords {
		if cmd.Flags().Lookup(flag) != nil {
			_ = cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
		}
	}
	for _, c := range cmd.Commands() {
		completeWords(c)
	}
}
