package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/testutil/needs"
	"paxos/protocol"
)

// keylessLoopback is how a process explains that it hears no other host.
const keylessLoopback = "on loopback, because there is no key"

// commandsOfRoles has arguments for each command that joins the network of the roles.
var commandsOfRoles = []string{
	"acceptor --id 1 --init", "proposer --id 1 --init", "learner --id 1 --init --out values", "client --id 1 --latency-file latencies",
	"acceptors add 4", "acceptors list", "acceptors remove 1", "status", "trim --before 1 --yes", "retention --entries 1 --yes",
}

func TestEachCommandOfTheRolesIsRefusedBeforeItChangesAnything(t *testing.T) {
	for _, cmd := range allCommands(newRoot()) {
		runsIt := func(line string) bool { return strings.HasPrefix("paxos "+line, cmd.CommandPath()) }
		if cmd.Flags().Lookup("interface") != nil && !slices.ContainsFunc(commandsOfRoles, runsIt) {
			t.Errorf("commandsOfRoles lacks %s", cmd.CommandPath())
		}
	}
	for variable, want := range map[string]string{
		"PAXOS_INTERFACE=absent0": "interface absent0 is beyond loopback",
		"PAXOS_KEY_FILE=":         "PAXOS_KEY_FILE is empty",
	} {
		t.Run(variable, func(t *testing.T) {
			t.Chdir(t.TempDir())
			writeFile(t, "c.conf", testConfig)
			name, value, _ := strings.Cut(variable, "=")
			t.Setenv(name, value)
			for _, line := range commandsOfRoles {
				failsWith(t, cli.ExitUsage, strings.Fields(line+" --config c.conf"), want)
				if files, err := os.ReadDir("."); err != nil || len(files) != 1 {
					t.Fatalf("after %s, the folder has %v, %v", line, files, err)
				}
			}
		})
	}
}

func TestACommandWithoutAnAnswerNamesItsInterface(t *testing.T) {
	r := prepared(t, "")
	for _, line := range []string{"status", "acceptors list", "trim --before 1 --yes", "retention"} {
		args := append(strings.Fields(line), "--config", r.ConfigPath(), "--timeout", "0.05")
		failsWith(t, cli.ExitFailed, args, keylessLoopback)
		for _, flag := range []string{"--insecure", "--key-file=" + filepath.Join(r.Dir(), "paxos.key")} {
			if code, _, stderr := call(t, "", append(args, flag)...); code != cli.ExitFailed || !strings.Contains(stderr, "(interface lo") || strings.Contains(stderr, keylessLoopback) {
				t.Errorf("%s %s: exit code %d: %s", line, flag, code, stderr)
			}
		}
	}
}

func TestACopyOfAConfigFileCannotStartTheSameRoleAgain(t *testing.T) {
	needs.Linux(t, "other runs are found in /proc")
	r := start(t)
	t.Chdir(t.TempDir())
	writeFile(t, "copy.conf", readFile(t, r.ConfigPath()))
	for _, role := range []string{"acceptor", "proposer", "learner"} {
		p := program(t, ".", role, "--id", "1", "--config", "copy.conf", "--init")
		waitOutput(t, "its end or its start", func() bool { return p.check() != nil || strings.Contains(p.stderr(), "started") })
		if p.check() == nil || p.wait() != cli.ExitFailed {
			t.Fatalf("the second %s 1 was not refused: %s", role, p.stderr())
		}
		contains(t, p.stderr(), role+" 1 of this cluster already runs on this host from another folder")
		contains(t, p.stderr(), filepath.Join("data", role+"-1"))
	}
	if _, err := os.Stat("paxos-data"); err == nil {
		t.Error("a refused role has created a store")
	}

	// A killed role restarts at once, and clients, commands and other ids may use the copy.
	killed := r.Process(protocol.RoleLearner, 1)
	killed.Kill()
	_, err := r.Restart(killed)
	ok(t, err)
	given(t, "7\n", "client", "--id", "1", "--config", "copy.conf")
	given(t, "", "acceptors", "list", "--config", "copy.conf", "--timeout", "180")
	r.printed(1, 1)
	other := programTo(t, ".", "values", "learner", "--id", "2", "--config", "copy.conf", "--init")
	other.until("the value", func() bool { return readFile(t, "values") == "7\n" })
}
