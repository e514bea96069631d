package report

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

func bulkExample() Report {
	r := Report{
		Systems:    []measure.SystemInfo{{Name: "ours", Ours: true}, {Name: "peer"}},
		Conditions: []measure.ConditionInfo{{Condition: system.OneHost, List: measure.List{Entries: 60_000, Bytes: 1000, Values: "text"}}},
	}
	add := func(system string, task measure.Task, elapsed, p99 time.Duration) {
		for _, factor := range []time.Duration{30, 10, 1} {
			r.Timings = append(r.Timings, measure.Timing{System: system, Task: task, Elapsed: elapsed * factor / 10, P99: p99 * factor / 10})
		}
	}
	add("ours", measure.Fill, 8*time.Second, 0)
	add("ours", measure.AfterFill, time.Second, 16*time.Millisecond)
	add("ours", measure.AwaitRest, 40*time.Second, 0)
	add("ours", measure.AtRest, time.Second, 4*time.Millisecond)
	add("ours", measure.Backup, 5*time.Second, 6*time.Millisecond)
	add("ours", measure.Copy, 2*time.Second, 0)
	add("ours", measure.Restore, 3*time.Second, 0)
	add("ours", measure.CatchUp, 6*time.Second, 8*time.Millisecond)
	add("ours", measure.Import, 10*time.Second, 0)
	add("peer", measure.AfterFill, time.Second, 7*time.Millisecond)
	add("peer", measure.AwaitRest, 300*time.Second, 0) // it never came to rest
	add("peer", measure.CatchUp, 30*time.Second, 9*time.Millisecond)
	return r
}

func TestBulkWorkShowsMediansAndTheirRatios(t *testing.T) {
	r := bulkExample()
	got := strings.Join(strings.Fields(r.catchUps()+r.bulkTasks()), " ")
	for _, want := range []string{
		"60 MB of base64 text, in 60,000 values of 1,000 bytes. Rounds: 3.",
		"| ours | 6 | 10 | 8 | 16 | 4 | 40 |",
		"| peer | 30 | 2 | 9 | 7 | - | 300 |",
		"| rebuild a server | copy of the backup | 6 | 2 | 3.00 | 2.00 |",
		"| `paxos backup` | copy of the backup | 5 | 2 | 2.50 | 1.50 |",
		"| `paxos restore` | copy of the backup | 3 | 2 | 1.50 | - |",
		"| `paxos import` | Go client | 10 | 8 | 1.25 | - |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in %s", want, got)
		}
	}
}

func TestAP99HasNoRatioWithoutTheP99AtRest(t *testing.T) {
	r := bulkExample()
	r.Timings = slices.DeleteFunc(r.Timings, func(t measure.Timing) bool { return t.Task == measure.AtRest })
	for _, row := range rows(r.bulkTasks()) {
		if !strings.HasSuffix(row, "| - |") {
			t.Error(row)
		}
	}
}
