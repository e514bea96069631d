//go:build integration

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/testutil/needs"
)

// inNetwork runs the program in a separate network namespace, with
// a script beside it. In the script, $log is the program's stderr.
func inNetwork(t *testing.T, beside string, args ...string) *programProcess {
	t.Helper()
	needs.Namespaces(t, "unshare", "ip")
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "servers"), "192.0.2.7:5000\n")
	writeFile(t, filepath.Join(dir, "paxos.conf"), testConfig)
	script := fmt.Sprintf("ip link set lo up; log=$(readlink /proc/self/fd/2)\n(%s) &\nexec \"$@\"", beside)
	return programWithin(t, []string{"unshare", "--net", "--", "bash", "-c", script, "bash"}, dir, os.DevNull, args...)
}

func TestARoleWarnsWhereItReachesThisHostOnly(t *testing.T) {
	const warning = "only the loopback interface is up"
	for args, warnings := range map[string]int{
		"acceptor --id 1 --config paxos.conf --init --insecure":                1,
		"acceptor --id 1 --config paxos.conf --init --insecure --interface lo": 0,
		"acceptor --id 1 --config paxos.conf --init":                           0,
	} {
		p := inNetwork(t, "true", strings.Fields(args)...)
		p.until("the acceptor to start", func() bool { return strings.Contains(p.stderr(), "started: ") })
		if code := p.stop(); code != cli.ExitOK || strings.Count(p.stderr(), warning) != warnings {
			t.Errorf("paxos %s: exit code %d, want %d warnings: %s", args, code, warnings, p.stderr())
		}
	}
}

const waiting = "waiting for a missing address"

func TestAnAddressThatIsNotUpYetIsWaitedFor(t *testing.T) {
	untilWaiting := `for i in $(seq 3000); do [ -e "$log" ] || break; grep -q '` + waiting + `' "$log" && break; sleep 0.05; done; `
	for _, c := range []struct{ args, up, begun string }{
		{"server --cluster servers --insecure --init", "ip address add 192.0.2.7/32 dev lo", "serving: "},
		{"server --cluster servers --node 192.0.2.7:5000 --insecure --init", "ip address add 192.0.2.7/32 dev lo", "serving: "},
		{"server --cluster servers --node 192.0.2.7:5000 --listen 127.0.0.1:5000 --init --metrics 192.0.2.7:9100", "ip address add 192.0.2.7/32 dev lo", "serving: "},
		{"acceptor --id 1 --config paxos.conf --interface later0 --insecure --init", "ip link add later0 type veth peer name later1; ip link set later1 up; ip link set later0 up", "started: "},
		{"acceptor --id 1 --config paxos.conf --interface lo --init --metrics 192.0.2.7:9100", "ip address add 192.0.2.7/32 dev lo", "started: "},
	} {
		for _, up := range []string{c.up, ""} {
			p := inNetwork(t, untilWaiting+up, strings.Fields(c.args)...)
			awaited := c.begun
			if up == "" {
				awaited = waiting
			}
			p.until(awaited, func() bool { return strings.Contains(p.stderr(), awaited) })
			if code := p.stop(); code != cli.ExitOK || strings.Count(p.stderr(), waiting) != 1 {
				t.Errorf("paxos %s: exit code %d, want one line about the wait: %s", c.args, code, p.stderr())
			}
		}
	}
}
