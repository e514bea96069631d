//go:build integration

package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/history/judge"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/lab/torture"
)

func TestABrokenServerIsNotLinearizable(t *testing.T) {
	needs.LongRun(t)
	for _, broken := range []string{"forgets", "stale"} {
		t.Setenv(envBroken, broken)
		dir := filepath.Join(t.TempDir(), "run")
		code, stdout, stderr := call(t, "", "torture", "--rounds", "5", "--time-limit", "3m", "--nemesis-interval", "500ms",
			"--nemesis", "pause", "--seed", "1", "--dir", dir)
		if code != cli.ExitFailed || !strings.Contains(stdout, "not linearizable") || !strings.Contains(stderr, "a check failed") {
			t.Fatalf("%s: exit code %d: %s\n%s", broken, code, stderr, stdout)
		}
		var r torture.Result
		ok(t, json.Unmarshal([]byte(readFile(t, filepath.Join(dir, "verdict.json"))), &r))
		if n := len(r.Witness); r.Valid != judge.Invalid || n < 2 || n > 12 { // each operation has two lines
			t.Errorf("%s: the verdict is %v, with a witness of %d lines:\n%s", broken, r.Valid, n, stdout)
		}
		failsWith(t, cli.ExitFailed, []string{"torture", "check", filepath.Join(dir, "elle.edn")}) // the same as written for Elle
		if _, err := os.Stat(filepath.Join(dir, "cluster", "server-1", "identity")); err != nil {
			t.Errorf("%s: the stores were not kept: %v", broken, err)
		}
	}
}

func TestATortureOnLoopbackPassesAndLeavesItsFolder(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	code, stdout, stderr := call(t, "", "torture", "--json", "--workload", "register", "--time-limit", "2s", "--nemesis-interval", "500ms", "--nemesis", "kill,pause", "--seed", "7", "--rate", "500", "--dir", dir)
	var r torture.Result
	if err := json.Unmarshal([]byte(stdout), &r); err != nil || code != cli.ExitOK || !r.OK() || r.Counts.OK == 0 || r.Harm == 0 || !strings.Contains(stderr, "Seed 7; the run's folder is "+dir) {
		t.Errorf("exit code %d, verdict %+v; stderr %q", code, r, stderr)
	}
	for _, name := range []string{"config.json", "history.edn", "elle.edn", "verdict.json", "nemesis.json", "porcupine.html", "timeline.html", "latency.svg", "rate.svg", "logs/server-3.log"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Size() == 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, name := range []string{"cluster", "disks"} {
		if _, err := os.Stat(filepath.Join(dir, name)); !os.IsNotExist(err) {
			t.Errorf("%s is still there: %v", name, err)
		}
	}
}

func TestATortureThatIsInterruptedLeavesNothingBehind(t *testing.T) {
	needs.LongRun(t)
	for _, workload := range []string{torture.Append, torture.Roles} {
		p := startTorture(t, workload)
		if code := p.stop(); code != cli.ExitUsage || !strings.Contains(p.stderr(), "interrupted") {
			t.Errorf("%s: exit code %d: %s", workload, code, p.stderr())
		}
		p.leftNothing()
		if _, err := os.Stat(filepath.Join(p.dir, "disks")); !os.IsNotExist(err) {
			t.Errorf("%s: the mount points are still there: %v", workload, err)
		}
		if text := readFile(t, filepath.Join(p.dir, "history.edn")); !strings.Contains(text, ":process :nemesis") {
			t.Errorf("%s: the history was not kept", workload)
		}
	}
}

func TestATortureThatIsKilledLeavesNoProcessAndNoMount(t *testing.T) {
	p := startTorture(t, torture.Roles)
	ok(t, p.cmd.Process.Kill())
	p.wait()
	p.leftNothing()
}

// longTorture is a torture in a separate process, which runs until it is stopped.
type longTorture struct {
	*programProcess
	dir  string // of the run
	mark string // in the environment of all its processes
}

// startTorture returns once the nemeses have taken effect.
func startTorture(t *testing.T, workload string) *longTorture {
	t.Helper()
	const nemeses = "kill,loss,disk-full"
	needs.SkipIf(t, torture.Possible(strings.Split(nemeses, ",")...))
	dir := t.TempDir()
	t.Setenv("PAXOS_TEST_MARK", dir)
	p := &longTorture{mark: "PAXOS_TEST_MARK=" + dir, dir: filepath.Join(dir, "run")}
	p.programProcess = program(t, dir, "torture", "--workload", workload, "--nemesis", nemeses, "--nemesis-interval", "200ms", "--time-limit", "10m", "--dir", "run")
	p.until("a member to be started again", func() bool { return startedAgain(t, filepath.Join(p.dir, "cluster")) })
	if n := p.processes(); n < 6 { // itself, a process for each namespace, a member
		t.Errorf("%s: the test proves nothing: it sees only %d processes", workload, n)
	}
	return p
}

func (p *longTorture) leftNothing() {
	p.t.Helper()
	waitOutput(p.t, "all processes to be gone", func() bool { return p.processes() == 0 })
	dir := strings.TrimPrefix(p.dir, os.TempDir()) // the kernel may spell that part differently
	if mounts := readFile(p.t, "/proc/self/mountinfo"); strings.Contains(mounts, dir) {
		p.t.Errorf("still mounted:\n%s", mounts)
	}
}

// processes returns the number of processes with the run's mark.
func (p *longTorture) processes() (count int) {
	p.t.Helper()
	found, err := filepath.Glob("/proc/[0-9]*/environ")
	ok(p.t, err)
	for _, path := range found {
		env, err := os.ReadFile(path) // the process may have ended
		if err == nil && bytes.Contains(env, []byte(p.mark)) {
			count++
		}
	}
	return count
}

// startedAgain reports whether the log of any member has two starts.
func startedAgain(t *testing.T, dir string) bool {
	for _, pattern := range []string{"*.log", "logs/*.log"} {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		ok(t, err)
		for _, path := range found {
			if strings.Count(readFile(t, path), "started") > 1 {
				return true
			}
		}
	}
	return false
}
