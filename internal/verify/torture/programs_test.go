package torture

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxos/internal/testutil/needs"
	"paxos/internal/verify/history"
	"paxos/internal/verify/history/edn"
	"paxos/internal/verify/history/judge"
	"paxos/internal/verify/torture/report"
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

func TestAnswersOfAProgramAreTakenAsTheyAreMeant(t *testing.T) {
	const done, refused, notDone, unknown, forbidden = "done", "refused", "not done", "unknown", "forbidden"
	for _, c := range []struct {
		deed   keyOperationKind
		status int
		body   string
		want   string
		found  int64
	}{
		{readKey, 200, textOf(7), done, 7},
		{readKey, 200, textOf(1_000_000), done, 1_000_000},
		{readKey, 200, textOf(7)[1:], forbidden, 0},
		{readKey, 200, textOf(7)[:1023], forbidden, 0},
		{readKey, 200, textOf(7) + "7", forbidden, 0},
		{readKey, 404, "", done, 0},
		{readKey, 204, "", forbidden, 0},
		{readKey, 412, "", forbidden, 0},
		{readKey, 200, "", forbidden, 0},
		{readKey, 200, "x", forbidden, 0},
		{readKey, 200, "0.......", forbidden, 0},
		{writeKey, 204, "", done, 0},
		{writeKey, 200, "", forbidden, 0},
		{writeKey, 412, "", forbidden, 0},
		{writeKey, 404, "", forbidden, 0},
		{swapKey, 204, "", done, 0},
		{swapKey, 412, "", refused, 0},
		{deleteKey, 204, "", done, 0},
		{deleteKey, 404, "", forbidden, 0},
		{writeKey, 503, `{"error": "x", "outcome": "not_done"}`, notDone, 0},
		{writeKey, 503, `{"error": "x", "outcome": "unknown"}`, unknown, 0},
		{writeKey, 503, `{"error": "x", "outcome": "done"}`, forbidden, 0},
		{writeKey, 503, `oops`, forbidden, 0},
		{writeKey, 500, "", forbidden, 0},
	} {
		q := keyRequest{kind: c.deed}
		found, err := q.understand(c.status, c.body)
		got := done
		switch {
		case errors.Is(err, errInvalidAnswer):
			got = forbidden
		case errors.Is(err, errNotDone) && strings.Contains(short(err), history.Unmet):
			got = refused
		case errors.Is(err, errNotDone):
			got = notDone
		case err != nil:
			got = unknown
		}
		if got != c.want || found != c.found {
			t.Errorf("deed %d, %d %s: %s (%v), found %d; want %s, %d", c.deed, c.status, c.body, got, err, found, c.want, c.found)
		}
	}
}

func TestAKeyThatWasUsedForAWhileIsReplaced(t *testing.T) {
	var k keys
	r := seeded(1)
	most := make(map[int64]int)
	for range 10_000 {
		one := k.draw(r)
		if most[one.number]++; one.number%3 == 0 {
			one.unknown++
		}
	}
	for number, times := range most {
		if limit := map[bool]int{true: unknownOfKey, false: operationsOfKey}[number%3 == 0]; times > limit {
			t.Errorf("key %d was used %d times, want at most %d", number, times, limit)
		}
	}
	if used := k.used(); used != int64(len(most)) || used < 50 {
		t.Errorf("%d keys, of which %d were used", used, len(most))
	}
}

func TestAQuestionCompletesItselfFromWhatIsKnown(t *testing.T) {
	w := new(keyWorkload)
	k := &key{number: 9}
	ask := func(d keyOperationKind) *keyRequest {
		q := &keyRequest{kind: d}
		w.complete(q, k)
		return q
	}
	if q := ask(swapKey); q.kind != readKey {
		t.Errorf("compare-and-set without a known value: %+v", q)
	}
	k.last = 5
	if q := ask(swapKey); q.kind != swapKey || q.old != 5 || q.value != 1 || q.key != 9 {
		t.Errorf("%+v", q)
	}
	for i := range deletionsOfKey + 1 {
		if q := ask(deleteKey); (q.kind == deleteKey) != (i < deletionsOfKey) {
			t.Errorf("deletion %d: %+v", i, q)
		}
	}
}
