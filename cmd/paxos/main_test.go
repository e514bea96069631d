package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/servers"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/testbed"
)

// envBinary is an environment variable that makes this test binary run the
// program itself. The clusters that tests start consist of such processes.
// With the prefix PAXOS_, servers would warn of it.
const envBinary = "TEST_BE_PAXOS"

func TestMain(m *testing.M) {
	if os.Getenv(envBinary) != "" {
		a := production()
		a.wrapEngine = breakEngine()
		a.main()
		return
	}
	os.Setenv(envBinary, "1")
	os.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE")) // else a child takes a second to exit with -race
	process.DropSettings()
	cli.OnHangup(func() {})() // starts the goroutines of os/signal, which must not belong to a simulated test
	os.Exit(m.Run())
}

// inProcess returns the program for commands that share the process of the tests, which must keep its priority.
// They use the network of the test, which may be simulated.
func inProcess(t *testing.T) app {
	return app{platform: testbed.PlatformOf(t), lowerPriority: func() {}}
}

func newRoot() *cobra.Command { return production().newRoot() }

// call runs the program inside this process.
func call(t *testing.T, stdin string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errOut bytes.Buffer
	defer func() { out = bytes.Buffer{} }() // cobra never frees a command whose flags have completions, nor its output
	code = inProcess(t).run(t.Context(), args, strings.NewReader(stdin), &out, &errOut)
	if cmd := findCommand(args); cmd != nil && !hasExitCode(cmd, code) {
		t.Errorf("%s exits with code %d, which its --help does not have: %s", cmd.CommandPath(), code, &errOut)
	}
	return code, out.String(), errOut.String()
}

// The tests look commands up in one tree, because building it takes longer than most commands do.
var (
	sharedRoot = sync.OnceValue(newRoot)
	finding    sync.Mutex // Find changes the flags of the commands on its way
)

// findCommand returns the command that a line runs, or nil.
func findCommand(args []string) *cobra.Command {
	finding.Lock()
	defer finding.Unlock()
	cmd, _, err := sharedRoot().Find(servers.NegativeValue(args))
	if err != nil {
		return nil
	}
	return cmd
}

// hasExitCode reports whether the --help of a command lists an exit code.
func hasExitCode(cmd *cobra.Command, code int) bool {
	return cmd.IsAdditionalHelpTopicCommand() ||
		slices.ContainsFunc(cli.ExitCodesOf(cmd), func(d cli.ExitDoc) bool { return d.Code == code })
}

func TestWrongUsageExitsWith2AndReportsWhatToDo(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "bad.conf", "clients 239.0.0.1 5000\ncolour blue\n")
	writeFile(t, "good.conf", testConfig)
	writeFile(t, "full/file", "x")
	wrongUsage(t, [][2]string{
		{"accepters", `unknown command "accepters"`},
		{"acceptor", `"id" not set`},
		{"acceptor --id 0", "ids start at 1"},
		{"acceptor --id x", "--id"},
		{"acceptor --id 1 extra", "extra"},
		{"acceptor --id 1 --colour blue", "unknown flag: --colour"},
		{"acceptor --id 1 --config none.conf", "none.conf"},
		{"acceptor --id 1 --config bad.conf", "bad.conf:2: unknown key \"colour\""},
		{"acceptor --id 4 --config good.conf", "acceptor_count"},
		{"acceptor --id 4 --config good.conf --init", "--join"},
		{"acceptor --id 3 --config good.conf --join", "acceptor 3 is one of the 3"},
		{"proposer --id 3 --config good.conf --join", "unknown flag: --join"},
		{"acceptors add", "missing argument"},
		{"acceptors add four --config good.conf", `"four" is not an id`},
		{"acceptors list good.conf 1", "unexpected argument"},
		{"acceptors list --timeout 0", "--timeout 0"},
		{"acceptors list --config none.conf", "none.conf"},
		{"acceptor --id 1 --log-level loud", "loud"},
		{"acceptor --id 1 --scrub-interval -1h", "--scrub-interval"},
		{"learner --id 1 --scrub-interval 30", "a duration with a unit"},
		{"server --hold-version 2", "unknown flag: --hold-version"},
		{"server --scrub-interval never", "a duration with a unit"},
		{"client --id 1 --scrub-interval 1h", "unknown flag: --scrub-interval"},
		{"acceptor --id 1 --log-bytes 33554431", "want at least 32MiB"},
		{"server --log-bytes 0", "want at least 32MiB"},
		{"start-servers none --log-bytes big", "want at least 32MiB"},
		{"learner --id 1 --log-bytes 1GiB", "unknown flag: --log-bytes"},
		{"acceptor --id 1 --receive-buffer -1", "--receive-buffer"},
		{"acceptor --id 1 --config good.conf --interface none0 --receive-buffer 4294967296", "--receive-buffer 4294967296: want 0 to 2147483647"},
		{"acceptor --id 1 --checkpoint-bytes -1", "--checkpoint-bytes"},
		{"client --id 1 --config good.conf --interface none0 --insecure", "none0"},
		{"acceptor --id 1 --metrics everywhere", `--metrics (PAXOS_METRICS): invalid listen address "everywhere"`},
		{"client --id 1 --metrics 65536", `invalid listen address "65536"`},
		{"acceptor --id 1 --pprof", "--pprof requires --metrics"},
		{"acceptors list --metrics 0", "unknown flag: --metrics"},
		{"learner --id 1 --from 0", "the first value is number 1"},
		{"client --id 1 --timeout -1", "--timeout"},
		{"client --id 1 --window 0", "--window"},
		{"client --id 1 --init", "--init"},
		{"demo --values 0", "--values 0"},
		{"demo --data-dir full", "not empty"},
		{"bench --in-flight 0", "--in-flight"},
		{"bench --sizes 16,99999", "--sizes 99999"},
		{"bench --rounds 0", "--rounds 0"},
		{"bench growth --in-flight 2000", "--in-flight 2000"},
		{"bench growth --turns -1", "--turns -1"},
		{"bench growth --memory-limit 64MiB", "--memory-limit"},
		{"bench growth --size 0", "--size 0"},
		{"bench growth --commands 10 --every 20", "--every 20"},
		{"bench growth --sessions 1,2000", "--sessions 2000"},
		{"bench growth --only servers,roles", "--only"},
		{"version 2", "2"},
	})
}

func TestEveryCommandHasHelpWithAnExampleAndExitCodes(t *testing.T) {
	for _, cmd := range allCommands(newRoot()) {
		args := append(strings.Fields(cmd.CommandPath())[1:], "--help")
		code, stdout, _ := call(t, "", args...)
		_, examples, _ := strings.Cut(stdout, "\nExamples:\n")
		if code != cli.ExitOK || !strings.HasPrefix(examples, "  ") {
			t.Errorf("%s --help: exit code %d, and no example in\n%s", cmd.CommandPath(), code, stdout)
		}
		if _, codes, _ := strings.Cut(examples, "\nExit codes:\n"); !strings.HasPrefix(codes, "  0  ") {
			t.Errorf("%s --help has no exit codes:\n%s", cmd.CommandPath(), stdout)
		}
	}
}

func TestHelpTopicsAreShown(t *testing.T) {
	_, list, _ := call(t, "", "--help")
	for _, topic := range cli.HelpTopics() {
		code, stdout, _ := call(t, "", "help", topic.Name())
		if code != cli.ExitOK || strings.TrimSpace(stdout) != topic.Long || !strings.Contains(list, topic.Short) {
			t.Errorf("paxos help %s: exit code %d, %q; it must have the text of the topic, and --help must list it", topic.Name(), code, stdout)
		}
	}
}

// The file of `paxos inspect votes` is inspect_votes.go. A
// command without its own file is in that of its parent command.
func TestTheFileOfACommandHasItsName(t *testing.T) {
	read := func(file string) ([]byte, error) {
		found, err := filepath.Glob(filepath.Join("internal", "*", file+".go"))
		if err != nil || len(found) != 1 {
			return nil, fmt.Errorf("want one such file below internal, found %q: %v", found, err)
		}
		return os.ReadFile(found[0])
	}
	var find func(cmd *cobra.Command, parent string)
	find = func(cmd *cobra.Command, parent string) {
		file := strings.TrimPrefix(parent+"_"+strings.ReplaceAll(cmd.Name(), "-", "_"), "_")
		text, err := read(file)
		if err != nil && parent != "" {
			file = parent
			text, err = read(file)
		}
		if err != nil || !strings.Contains(string(text), strconv.Quote(cmd.Short)) {
			t.Errorf("%s is not in %s.go: %v", cmd.CommandPath(), file, err)
		}
		for _, below := range cmd.Commands() {
			find(below, file)
		}
	}
	for _, cmd := range newRoot().Commands() {
		if !cmd.IsAdditionalHelpTopicCommand() {
			find(cmd, "")
		}
	}
}

func TestWithoutACommandThereIsHelp(t *testing.T) {
	prints(t, nil, "paxos demo")
}

func TestShellCompletionIsThere(t *testing.T) {
	for _, shell := range []string{"bash", "zsh", "fish"} {
		prints(t, []string{"completion", shell}, "paxos")
	}
}

func TestACancelledRoleEndsWithoutHavingStarted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	t.Chdir(t.TempDir())
	writeFile(t, "good.conf", testConfig)
	var out, errOut bytes.Buffer
	code := inProcess(t).run(ctx, []string{"acceptor", "--id", "1", "--config", "good.conf", "--run-key", t.TempDir(), "--init"}, strings.NewReader(""), &out, &errOut)
	if code != cli.ExitOK {
		t.Errorf("exit code %d: %s", code, errOut.String())
	}
}

func TestOneBadFlagIsReportedAlone(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, line := range []string{
		"server --cluster servers --reserve -1", "server --cluster servers --checkpoint-bytes -1", "server --cluster servers --port 0",
		"start-servers servers --reserve -1", "start-servers servers --port 0", "demo --values 0", "demo --clients 0",
		"maelstrom --timeout 0s", "maelstrom --election-timeout -1s", "sim --workers -1", "sim --last -1", "sim --tries -1",
		"bench --seconds 0", "bench --rounds 0", "bench --clients -1", "bench growth --every 0", "bench growth --session-commands 0",
		"torture --time-limit 0s", "torture --nemesis-interval 0s", "torture check none --patience -1s",
		"server --cluster servers --election-timeout -1s", "proposer --id 1 --config none.conf --election-timeout -1s",
	} {
		args := strings.Fields(line)
		code, _, stderr := call(t, "", args...)
		if want := strings.Join(args[len(args)-2:], " ") + ": want"; code != cli.ExitUsage || !strings.Contains(stderr, want) || strings.Count(stderr, "--") != 1 {
			t.Errorf("%s: exit code %d: %s", line, code, stderr)
		}
	}
}
