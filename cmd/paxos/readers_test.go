package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
)

// A state is what runs while a command reads a member.
type state int

const (
	memberRuns  state = 1 << iota
	memberRests       // the others run
	allRest
)

// reader is a row of the table of commands that read a cluster or a store.
type reader struct {
	// line is the command line. FILE is a cluster file with only the member, ALL one that begins with it, ADDRESS
	// its address, DIR its folder, OTHER the folder of server 1, NEW a path that does not exist, and FREE an unused
	// address. KEYS are the flags for TLS and the token.
	line string
	when state
	// want is a part of stdout, in which VALUES, OBJECTS, COUNT, LENGTH, FIRST, LAST and END describe the list.
	want string
	// witness is the exit code for a witness. If it is not 0, the error must name the witness as the cause.
	witness int
}

var readers = []reader{
	{"list FILE KEYS", memberRuns, "VALUES", cli.ExitFailed},
	{"list FILE KEYS --json", memberRuns, "OBJECTS", cli.ExitFailed},
	{"list FILE KEYS --follow --limit COUNT", memberRuns, "VALUES", cli.ExitFailed},
	{"list FILE KEYS --local", memberRuns, "VALUES", cli.ExitFailed},
	{"list ALL KEYS", memberRuns, "VALUES", cli.ExitOK},
	{"list ALL KEYS --follow --json --limit COUNT", memberRuns, "OBJECTS", cli.ExitOK},
	{"export ADDRESS KEYS", memberRuns, "VALUES", cli.ExitFailed},
	{"export ALL KEYS --indexes", memberRuns, "OBJECTS", cli.ExitOK},
	{"export DIR", memberRuns | memberRests, "VALUES", cli.ExitRefused},
	{"export DIR --indexes --skip-damaged", memberRuns | memberRests, "OBJECTS", cli.ExitRefused},
	{"backup ADDRESS NEW KEYS", memberRuns, "valid; LENGTH values", cli.ExitFailed},
	{"backup ALL NEW KEYS", memberRuns, "valid; LENGTH values", cli.ExitOK},
	{"backup DIR NEW", memberRuns | memberRests, "valid; LENGTH values", cli.ExitRefused},
	{"status FILE KEYS", memberRuns, "witness", cli.ExitOK},
	{"status FILE KEYS --json", memberRuns, `"first":FIRST`, cli.ExitOK},
	{"health ADDRESS", memberRuns, "ok", cli.ExitOK},
	{"member list ALL KEYS", memberRuns, "learner", cli.ExitOK},
	{"retention ALL KEYS", memberRuns, "", cli.ExitOK},
	{"trim ALL KEYS --before END --dry-run", memberRuns, "LAST", cli.ExitOK},
	{"inspect DIR OTHER", memberRuns | memberRests, "they agree", cli.ExitOK},
	{"inspect checkpoint DIR", memberRuns | memberRests, "", cli.ExitOK},
	{"inspect decided DIR", memberRuns | memberRests, "", cli.ExitOK},
	{"inspect diff DIR OTHER", memberRuns | memberRests, "they agree", cli.ExitOK},
	{"inspect find 7 DIR OTHER", memberRuns | memberRests, "appended  7", cli.ExitOK},
	{"inspect history DIR OTHER", memberRuns | memberRests, "PROMISED BY", cli.ExitOK},
	{"inspect instance 1 DIR OTHER", memberRuns | memberRests, "instance 1 is", cli.ExitOK},
	{"inspect list DIR", memberRuns | memberRests, "", cli.ExitOK},
	{"inspect promises DIR", memberRuns | memberRests, "", cli.ExitOK},
	{"inspect sessions DIR", memberRuns | memberRests, "", cli.ExitOK},
	{"inspect stats DIR", memberRuns | memberRests, "", cli.ExitOK},
	{"inspect store DIR", memberRuns | memberRests, "", cli.ExitOK},
	{"inspect verify DIR", memberRuns | memberRests, "", cli.ExitOK},
	{"inspect votes DIR", memberRuns | memberRests, "", cli.ExitOK},
	{"inspect wal DIR", memberRuns | memberRests, "", cli.ExitOK},
	{"repair cut-tail DIR --dry-run", memberRests, "", cli.ExitOK},
	{"repair rebuild NEW --cluster ALL KEYS --node FREE --dry-run", memberRuns, "create a new store", cli.ExitOK},
	{"repair rebuild NEW --from DIR --cluster ALL KEYS --node FREE --dry-run", memberRests, "create an empty store", cli.ExitRefused},
	{"repair new-cluster DIR --node FREE --dry-run", allRest, "create a store", cli.ExitRefused},
}

// otherCommands are not in readers, for these reasons.
var otherCommands = map[string]string{
	"append, restore": "the test runs them itself, because they change something",
	"import, leader transfer, member add, member move, member promote, member remove, member replace": "they read no values",
	"acceptor, proposer, learner, client, acceptors add, acceptors list, acceptors remove":            "multicast roles have none of the features but trims",
	"server, start-servers, demo, play, bench, bench growth, sim, maelstrom, torture, torture serve":  "they run their own servers",
	"completion, keygen, man, version, torture check":                                                 "they need neither a cluster nor a store",
}

func TestEveryCommandIsAReaderOrHasAReasonNotToBe(t *testing.T) {
	var known []string
	for names := range otherCommands {
		known = append(known, strings.Split(names, ", ")...)
	}
	for _, r := range readers {
		cmd, _, err := newRoot().Find(strings.Fields(r.line))
		ok(t, err)
		known = append(known, strings.TrimPrefix(cmd.CommandPath(), "paxos "))
	}
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		name := strings.TrimPrefix(cmd.CommandPath(), "paxos ")
		if cmd.Runnable() && !cmd.HasSubCommands() && !slices.Contains(known, name) {
			t.Errorf("add %q to readers if it reads a cluster or a store, and otherwise to otherCommands", name)
		}
		for _, c := range cmd.Commands() {
			visit(c)
		}
	}
	visit(newRoot())
}
