//go:build integration

package torture

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/edn"
	"paxos/internal/lab/history/judge"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/lab/torture/report"
)

// storeRun returns options for a short run of a store implemented by this test binary.
func storeRun(t *testing.T, kind string, nemeses ...string) Options {
	t.Helper()
	t.Setenv(beStore, kind)
	self, err := os.Executable()
	ok(t, err)
	o := usual()
	o.Workload, o.Program, o.Nemeses, o.loopback = KV, self, nemeses, true
	o.Dir, o.TimeLimit, o.Interval, o.Rate = filepath.Join(t.TempDir(), "run"), time.Second, 200*time.Millisecond, 1000
	return o
}

func TestAProgramThatIsLinearizablePasses(t *testing.T) {
	o := storeRun(t, sound, "pause")
	passesWith(t, o, func(r *run) bool {
		done := map[history.F]int{}
		for _, op := range r.recorder.Ops() {
			done[op.F]++
		}
		return r.schedule.injected > 0 && done["read"] > 0 && done["write"] > 0 && done["cas"] > 0
	})
	text, err := os.ReadFile(filepath.Join(o.Dir, report.HistoryFile))
	ok(t, err)
	if unknown := regexp.MustCompile(`:type :ok, .* nil\]`).Find(text); unknown != nil || !strings.Contains(string(text), " "+edn.String(history.Absent)+"]") {
		t.Errorf("answer has nil, which means unknown for Jepsen's tools: %s", unknown)
	}
	for _, name := range []string{report.HistoryFile, report.PorcupineFile, "latency.svg", "timeline.html", "logs/node-3.log"} {
		if _, err := os.Stat(filepath.Join(o.Dir, name)); err != nil {
			t.Error(err)
		}
	}
}

func TestAProgramInNamespacesIsPartedAndLosesPackets(t *testing.T) {
	o := storeRun(t, sound, "partition-one-way", "partition-isolated-leader", "loss")
	needs.SkipIf(t, Possible(o.Nemeses...))
	o.loopback = false
	passes(t, o)
}

// fails makes a run in which a check must fail.
func fails(t *testing.T, o Options) Result {
	t.Helper()
	const operations, faults = 1500, 6 // several times as many as it takes to notice
	r := runUntil(t, o, func(r *run) bool {
		return r.recorder.Counts()[history.OK] >= operations && (len(r.plan.kinds) == 0 || r.schedule.injected >= faults)
	})
	if r.Valid != judge.Invalid {
		t.Fatal("no check failed")
	}
	return r
}

func TestAProgramThatIsNotLinearizableIsFoundWithAShortWitness(t *testing.T) {
	for _, kind := range []string{forgetting, remembering, carelessSwap} {
		o := storeRun(t, kind, none)
		r := fails(t, o)
		if n := len(r.Witness); !strings.Contains(r.Explanation, "not linearizable") || !strings.Contains(r.Explanation, "on key ") || n < 2 || n > 10 {
			t.Errorf("%s: witness of %d lines: %s", kind, n, r.Explanation)
		}
		checkAgain(t, o, judge.Invalid)
	}
}

func TestAProgramThatKeepsItsValuesInMemoryDoesNotSurviveAKill(t *testing.T) {
	o := storeRun(t, sound, "kill")
	if r := fails(t, o); !strings.Contains(r.Explanation, "not linearizable") {
		t.Error(r.Explanation)
	}
}

func TestAnAnswerThatTheInterfaceDoesNotHaveEndsTheRun(t *testing.T) {
	o := storeRun(t, babbling, none)
	if r := fails(t, o); !strings.Contains(r.Explanation, "status 418") {
		t.Error(r.Explanation)
	}
}
