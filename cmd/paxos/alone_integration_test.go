//go:build integration

package main

import (
	"os"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

// Two runs with the default settings would form one cluster and read each other's values.
func TestTwoRunsWithDefaultSettingsDoNotMeet(t *testing.T) {
	dir, elsewhere := t.TempDir(), t.TempDir()
	config := dir + "/paxos.conf"
	writeFile(t, config, strings.ReplaceAll(testConfig, "239.255.7.1", "239.0.0.1"))
	const alice, bob = "4000000001", "4000000002"
	needs.SkipIf(t, servers.NetworkPossible())
	network, err := servers.NewNetwork(1) // the default groups of this host may be in use
	ok(t, err)
	defer network.Close()
	start := func(dir string, args ...string) *programProcess {
		return programWithin(t, network.Within(1), dir, os.DevNull, args...)
	}
	learner := func(dir, id string) *programProcess { return start(dir, "learner", "--id", id, "--init") }
	starts := func(what string, p *programProcess) {
		p.until(what, func() bool { return strings.Contains(p.stderr(), "started") })
	}

	t.Setenv("SUDO_UID", alice)
	first := learner(dir, "901")
	starts("the first learner", first)
	starts("another learner of the same user, from another folder", learner(elsewhere, "902"))
	again := learner(elsewhere, "901")
	end := dir[len(dir)-30:] // the beginning of a long path is omitted
	if code := again.wait(); code != cli.ExitFailed || !strings.Contains(again.stderr(), "learner-901, process ") || !strings.Contains(again.stderr(), end) {
		t.Errorf("the same learner from another folder ended with %d: %s", code, again.stderr())
	}
	if locked := learner(dir, "901"); locked.wait() != cli.ExitRefused {
		t.Errorf("the same learner from the same folder: %s", locked.stderr())
	}

	t.Setenv("SUDO_UID", bob)
	client := start(elsewhere, "client", "--id", "901")
	if code := client.wait(); code != cli.ExitFailed || !strings.Contains(client.stderr(), "user "+alice) || !strings.Contains(client.stderr(), "--cluster NAME") {
		t.Errorf("another user's client ended with %d: %s", code, client.stderr())
	}
	for what, flag := range map[string]string{"a name": "--cluster=own", "a config file": "--config=" + config, "a run key": "--run-key=1"} {
		if client := start(elsewhere, "client", "--id", "901", flag); client.wait() != cli.ExitOK {
			t.Errorf("with %s it ended: %s", what, client.stderr())
		}
	}

	t.Setenv("SUDO_UID", alice)
	ok(t, first.cmd.Process.Kill())
	first.wait()
	starts("the first learner again, at once after it was killed", learner(dir, "901"))
}
