package report

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/compare/compare"
	"paxos/internal/lab/compare/condition"
)

func bulkExample() Report {
	r := Report{
		Systems:    []compare.SystemInfo{{Name: "ours", Ours: true}, {Name: "peer"}},
		Conditions: []compare.ConditionInfo{{Condition: condition.Host, List: compare.List{Entries: 60_000, Bytes: 1000, Values: "text"}}},
	}
	add := func(system string, task compare.Task, elapsed, p99 time.Duration) {
		for _, factor := range []time.Duration{30, 10, 1} {
			r.Timings = append(r.Timings, compare.Timing{System: system, Task: task, Elapsed: elapsed * factor / 10, P99: p99 * factor / 10})
		}
	}
	add("ours", compare.Fill, 8*time.Second, 0)
	add("ours", compare.AfterFill, time.Second, 16*time.Millisecond)
	add("ours", compare.AwaitRest, 40*time.Second, 0)
	add("ours", compare.AtRest, time.Second, 4*time.Millisecond)
	add("ours", compare.Backup, 5*time.Second, 6*time.Millisecond)
	add("ours", compare.Copy, 2*time.Second, 0)
	add("ours", compare.Restore, 3*time.Second, 0)
	add("ours", compare.CatchUp, 6*time.Second, 8*time.Millisecond)
	add("ours", compare.Import, 10*time.Second, 0)
	add("peer", compare.AfterFill, time.Second, 7*time.Millisecond)
	add("peer", compare.AwaitRest, 300*time.Second, 0) // it never came to rest
	add("peer", compare.CatchUp, 30*time.Second, 9*time.Millisecond)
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
	r.Timings = slices.DeleteFunc(r.Timings, func(t compare.Timing) bool { return t.Task == compare.AtRest })
	for _, row := range rows(r.bulkTasks()) {
		if !strings.HasSuffix(row, "| - |") {
			t.Error(row)
		}
	}
}
