//go:build integration

package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/judge"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/lab/testutil/size"
	"paxos/internal/lab/torture/report"
	"paxos/internal/sys/terminal"
)

var buildDir string

func TestMain(m *testing.M) {
	if kind := os.Getenv(beStore); kind != "" {
		playStore(kind)
		return
	}
	// With -race, each child would need an additional second to exit.
	os.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE"))
	var err error
	if buildDir, err = os.MkdirTemp("", "paxos-torture-"); err != nil {
		panic(err)
	}
	code := m.Run()
	os.RemoveAll(buildDir)
	os.Exit(code)
}

// program builds paxos on the first call and returns its path.
var program = sync.OnceValues(func() (string, error) { return build("../../../cmd/paxos") })

// build builds a command and returns its path. PAXOS_TORTURE_BUILD has additional build flags, such as -race.
func build(command string) (string, error) {
	file := filepath.Join(buildDir, filepath.Base(command))
	args := append([]string{"build", "-buildvcs=false", "-ldflags=-w", "-o", file}, strings.Fields(os.Getenv("PAXOS_TORTURE_BUILD"))...)
	if out, err := exec.Command("go", append(args, command)...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the program: %w\n%s", err, out)
	}
	return file, nil
}

// runOf returns options for a short run of paxos.
func runOf(t *testing.T, workload string, nemeses ...string) Options {
	t.Helper()
	needs.LongRun(t)
	binary, err := program()
	ok(t, err)
	o := usual()
	o.Workload, o.Nemeses, o.Binary = workload, nemeses, binary
	o.Dir, o.TimeLimit, o.Interval, o.Rate = filepath.Join(t.TempDir(), "run"), size.Pick(2*time.Second, 4*time.Second), 300*time.Millisecond, 1000
	return o
}

// runUntil makes one run. It continues beyond its limits until enough
// has happened, because a busy machine does little in a fixed time.
func runUntil(t *testing.T, o Options, enough func(*run) bool) Result {
	t.Helper()
	o.prolong = func(r *run) bool {
		if enough(r) {
			return false
		}
		if r.Rounds > 0 {
			r.Rounds++
		}
		return true
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	r, err := Run(ctx, o)
	ok(t, err)
	var text strings.Builder
	ok(t, r.WriteText(&text))
	t.Log(text.String())
	return r
}

// passes makes a run with successful operations and faults. All its checks must pass.
func passes(t *testing.T, o Options) Result {
	t.Helper()
	return passesWith(t, o, func(r *run) bool { return r.recorder.Counts()[history.OK] > 0 && r.schedule.injected > 0 })
}

// passesWith is like passes, with a custom condition to stop.
func passesWith(t *testing.T, o Options, enough func(*run) bool) Result {
	t.Helper()
	r := runUntil(t, o, enough)
	if !r.OK() {
		t.Fatalf("a check failed: %s", r.Explanation)
	}
	checkAgain(t, o, judge.Valid)
	return r
}

// checkAgain checks the history files of a run, including the one for Elle.
func checkAgain(t *testing.T, o Options, want judge.Validity) {
	t.Helper()
	model := judge.Append
	if o.Workload == Register || o.Workload == KV {
		model = judge.Register
	}
	for _, name := range []string{report.HistoryFile, report.ElleFile} {
		if o.Workload == KV && name == report.ElleFile {
			continue // no file for Elle
		}
		file, err := os.Open(filepath.Join(o.Dir, name))
		ok(t, err)
		defer file.Close()
		ops, err := history.ReadEDN(file)
		ok(t, err)
		if v, err := judge.Check(ops, judge.Auto, 0); err != nil || v.Valid != want || v.Model != model {
			t.Errorf("%s again: %+v, %v; want %v", name, v, err, want)
		}
	}
}

func TestListServersSurviveEverythingAtOnce(t *testing.T) {
	t.Parallel()
	o := runOf(t, Append, all)
	needs.SkipIf(t, Possible(o.Nemeses...))
	o.Nodes = 5
	passes(t, o)
}

func TestTheRolesSurviveEverythingAtOnce(t *testing.T) {
	t.Parallel()
	o := runOf(t, Roles, all)
	needs.SkipIf(t, Possible(o.Nemeses...))
	passes(t, o)
}

func TestTheRolesSurviveKillsAndPausesOnLoopback(t *testing.T) {
	t.Parallel()
	o := runOf(t, Roles, "kill", "pause")
	o.TimeLimit, o.loopback = size.Pick(time.Second, 3*time.Second), true
	passes(t, o)
}

// slowToComeBack returns a program that delays proposer 1 at every start but the first.
func slowToComeBack(t *testing.T, program string) string {
	t.Helper()
	file, mark := filepath.Join(t.TempDir(), "slow"), filepath.Join(t.TempDir(), "mark")
	script := fmt.Sprintf(`#!/bin/sh
case "$*" in "proposer --id 1 "*) test -e %[1]s && sleep 2; touch %[1]s;; esac
exec %[2]s "$@"
`, terminal.ShellWords(mark), terminal.ShellWords(program))
	ok(t, os.WriteFile(file, []byte(script), 0o755))
	return file
}

func TestAMemberThatIsStillComingBackIsNotStoppedBeforeItListens(t *testing.T) {
	o := runOf(t, Roles, "kill")
	o.TimeLimit, o.Interval, o.loopback = 300*time.Millisecond, 200*time.Millisecond, true
	o.Seed = 1
	for o.Binary = slowToComeBack(t, o.Binary); !killsAll(o.Seed); o.Seed++ {
	}
	passes(t, o)
	bands, err := os.ReadFile(filepath.Join(o.Dir, report.NemesisFile))
	if ok(t, err); !strings.Contains(string(bands), `"text": "all"`) {
		t.Errorf("not all members were killed, so the test proves nothing: %s", bands)
	}
}

// killsAll reports whether the first action of a single killer is to kill all members.
func killsAll(seed uint64) bool {
	r := rand.New(rand.NewPCG(seed, streamNemesis))
	newSchedule(nil, kinds[:1], time.Second, r, nil).draw()
	_, what := targets(roleMembers(3), unknownLeader, r)
	return what == "all"
}

func TestAMemberThatEndsByItselfFailsTheRunWithItsLastWords(t *testing.T) {
	o := runOf(t, Register, none)
	o.TimeLimit, o.loopback = time.Minute, true
	victim := make(chan *process.Process, 1)
	o.started = func(f *fleet) { victim <- f.process(1) }
	go func() {
		p := <-victim
		proc, err := os.FindProcess(p.Pid())
		if err == nil {
			_ = proc.Kill() // without the supervisor's knowledge
		}
	}()
	r, err := Run(t.Context(), o)
	ok(t, err)
	if r.OK() || !strings.Contains(r.Explanation, "server 2") || !strings.Contains(r.Explanation, "signal: killed") {
		t.Errorf("verdict: %+v", r.Verdict)
	}
	// A majority has stores when the cluster accepts commands; the third server
	// may still be starting.
	if stores, _ := filepath.Glob(filepath.Join(o.Dir, clusterFolder, "server-*", "identity")); len(stores) < 2 {
		t.Errorf("stores not kept: %v", stores)
	}
}

func TestAClusterThatDoesNotStartIsNoVerdict(t *testing.T) {
	o := runOf(t, Append, none)
	o.loopback, o.Binary = true, "/bin/false"
	if _, err := Run(t.Context(), o); err == nil || errors.Is(err, ErrUsage) {
		t.Error(err)
	}
}

func TestARunThatIsInterruptedReportsIt(t *testing.T) {
	o := runOf(t, Append, none)
	o.TimeLimit, o.loopback = time.Minute, true
	ctx, cancel := context.WithCancel(t.Context())
	o.started = func(*fleet) { cancel() }
	if _, err := Run(ctx, o); err == nil || !strings.Contains(err.Error(), "interrupted") {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(o.Dir, report.HistoryFile)); err != nil {
		t.Error(err)
	}
}
