package main

import (
	"encoding/json"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
)

// checkOneAtATime runs a client, and checks that its latencies are of periods that do not overlap.
// Their sum then is at most the client's own run time, on a machine of any speed.
func checkOneAtATime(t *testing.T, args ...string) {
	t.Helper()
	const values = 100
	file := filepath.Join(t.TempDir(), "latencies")
	code, stdout, stderr := start(t).client(numbers(1, values), append(args, "--json", "--latency-file", file)...)
	if code != cli.ExitOK {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	var report struct{ Seconds float64 }
	ok(t, json.Unmarshal([]byte(stdout), &report))
	latencies := strings.Fields(readFile(t, file))
	seconds := 0.0
	for _, line := range latencies {
		microseconds, err := strconv.ParseUint(line, 10, 64)
		ok(t, err)
		seconds += float64(microseconds) / 1e6
	}
	if len(latencies) != values || seconds > report.Seconds {
		t.Errorf("%d latencies of %d values add up to %g s in a run of %g s", len(latencies), values, seconds, report.Seconds)
	}
}

func TestALatencyExcludesTheWaitInTheInput(t *testing.T) {
	checkOneAtATime(t, "--window", "1")
}

func TestAVariableSelectsOneValueAtATime(t *testing.T) {
	t.Setenv("PAXOS_WINDOW", "1")
	checkOneAtATime(t)
}

func TestAWrongWindowIsReportedWithItsSource(t *testing.T) {
	client := []string{"client", "--id", "1", "--config", "missing.conf"}
	for _, value := range []string{"0", "-1", "one", "1.5", "1000000"} {
		t.Setenv("PAXOS_WINDOW", value)
		failsWith(t, cli.ExitUsage, client, "PAXOS_WINDOW="+value+": want 1 to ")
	}
	// The flag overrides the variable.
	failsWith(t, cli.ExitUsage, append(client, "--window", "0"), "--window 0: want 1 to ")
	failsWith(t, cli.ExitUsage, append(client, "--window", "1"), "missing.conf")
}
