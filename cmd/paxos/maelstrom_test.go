package main

import (
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
)

func TestMaelstromWithWrongFlags(t *testing.T) {
	for _, args := range []string{"--timeout 0s", "--timeout -1s", "--election-timeout -1s", "--log-level loud", "extra"} {
		code, stdout, stderr := call(t, "", append([]string{"maelstrom"}, strings.Fields(args)...)...)
		if code != cli.ExitUsage || stdout != "" || stderr == "" {
			t.Errorf("paxos maelstrom %s: exit code %d, stdout %q, stderr %q", args, code, stdout, stderr)
		}
	}
}

// A store of another cluster, here one with other nodes, must be refused with its exit code.
func TestMaelstromRefusesAStoreOfOtherNodes(t *testing.T) {
	dir := t.TempDir()
	run := func(ids string) (int, string, string) {
		line := `{"src":"c1","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":` + ids + `}}` + "\n"
		return call(t, line, "maelstrom", "--data-dir", dir)
	}
	if code, stdout, stderr := run(`["n1"]`); code != cli.ExitOK || !strings.Contains(stdout, "init_ok") {
		t.Fatalf("the first time: %d, %q, %q", code, stdout, stderr)
	}
	code, stdout, stderr := run(`["n1","n2"]`)
	if code != cli.ExitRefused || !strings.Contains(stdout, `"code":13`) || !strings.Contains(stderr, "exiting on error") {
		t.Errorf("exit code %d, stdout %q, stderr %q", code, stdout, stderr)
	}
}
