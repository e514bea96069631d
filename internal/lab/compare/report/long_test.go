package report

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/compare/measure"
)

func longExample() Report {
	run := measure.Timeline{LongRun: measure.LongRun{MaxBytes: 1e9}, Max: time.Second}
	for i, rate := range []float64{900, 700, 10, 500, 300, 100} {
		run.Points = append(run.Points, measure.Point{PerSecond: rate, P99: time.Duration(i) * time.Millisecond, Max: time.Second, Anon: int64(i) << 20, Disk: int64(rate) * 1e7})
	}
	return Make(measure.Raw{Timelines: []measure.Timeline{run}})
}

func TestALongRunComparesItsEndWithItsBeginning(t *testing.T) {
	got := rows(longExample().longRuns())
	if want := "| a policy of 1,000 MB | 6 | 800 | 200 | 10 | 2 | 5 | 9 |"; len(got) != 1 || got[0] != want {
		t.Errorf("rows %q, want %q", got, want)
	}
}

func TestEveryImageOfTheLongRunsIsDrawn(t *testing.T) {
	dir := t.TempDir()
	must(t, longExample().WritePlots(dir))
	page, err := os.ReadFile("../../../../docs/reference/performance.md")
	if err != nil {
		t.Fatal(err)
	}
	images := regexp.MustCompile(`\]\(\.\./comparison/(long-.+)\)`).FindAllStringSubmatch(string(page), -1)
	if len(images) != len(timelinePlots) {
		t.Fatalf("images %q", images)
	}
	for _, image := range images {
		text, err := os.ReadFile(filepath.Join(dir, image[1]))
		must(t, err)
		if svg := string(text); !strings.Contains(svg, "a policy of 1,000 MB") || strings.Contains(svg, "NaN") {
			t.Errorf("%s:\n%s", image[1], svg)
		}
	}
}

const ms = time.Millisecond

func TestTheCauseIsTheFirstDelayThatCoversHalfOfTheWrite(t *testing.T) {
	for want, d := range map[string]measure.Delays{
		"the hypervisor":         {Withheld: 800 * ms, Late: 800 * ms, Sync: 800 * ms},
		"a pause of the machine": {Withheld: 799 * ms, Late: 400 * ms, Sync: 800 * ms},
		"the disk":               {Withheld: 799 * ms, Late: 399 * ms, Sync: 400 * ms},
		"the servers":            {Withheld: 799 * ms, Late: 399 * ms, Sync: 399 * ms},
	} {
		if got := cause(800*ms, d, 2); got != want {
			t.Errorf("%+v: %q, want %q", d, got, want)
		}
	}
}

func TestAStallIsComparedWithTheSecondsThatItSpannedAndWithTheUsualWithheldTime(t *testing.T) {
	var run measure.Timeline
	for range 9 {
		run.Points = append(run.Points, measure.Point{Max: 50 * ms, Delays: measure.Delays{Withheld: 300 * ms, Late: ms, Sync: ms}})
	}
	// The write ends in second 5, so it cannot have overlapped seconds 2 and 6.
	run.Points[4].Max = 1200 * ms
	run.Points[1].Late = time.Second
	run.Points[5].Late = time.Second
	run.Points[2].Sync = 700 * ms
	run.Points[3].Withheld += 20 * ms
	run.Points[4].Withheld += 10 * ms
	got := rows(Report{CPUs: 2, Timelines: []measure.Timeline{run}}.stalls())
	if want := "| no policy | the disk | 1,200 | 5 | 30 | 1 | 700 |"; len(got) != 1 || got[0] != want {
		t.Errorf("rows %q, want %q", got, want)
	}
}

func TestAReportWithoutDelaysNamesNoCauseAndDoesNotPlotThem(t *testing.T) {
	var r Report
	must(t, json.Unmarshal([]byte(`{"timelines": [{"max_ns": 858000000, "points": [{"per_second": 9, "p99_ns": 5}]}]}`), &r))
	got := rows(r.stalls())
	if want := "| no policy | not recorded | 858 | - | - | - | - |"; len(got) != 1 || got[0] != want {
		t.Errorf("rows %q, want %q", got, want)
	}
	dir := t.TempDir()
	must(t, r.WritePlots(dir))
	if _, err := os.Stat(filepath.Join(dir, "long-stalls.svg")); err == nil {
		t.Error("long-stalls.svg was drawn")
	}
}

func TestNoTwoLinesOfTheLongRunsShareAColour(t *testing.T) {
	r := longExample()
	r.Timelines = append(r.Timelines, measure.Timeline{Points: r.Timelines[0].Points})
	dir := t.TempDir()
	must(t, r.WritePlots(dir))
	for _, plot := range timelinePlots {
		if got := legend(t, filepath.Join(dir, plot.file)); len(got) != 2*len(plot.curves) {
			t.Errorf("%s: lines %v", plot.file, got)
		}
	}
}
