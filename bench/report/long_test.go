package report

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxos/bench/compare"
)

func longExample() Report {
	run := compare.Timeline{LongRun: compare.LongRun{MaxBytes: 1e9}, Max: time.Second}
	for i, rate := range []float64{900, 700, 10, 500, 300, 100} {
		run.Points = append(run.Points, compare.Point{PerSecond: rate, P99: time.Duration(i) * time.Millisecond, Anon: int64(i) << 20, Disk: int64(rate) * 1e7})
	}
	return Make(compare.Raw{Timelines: []compare.Timeline{run}})
}

func TestALongRunComparesItsEndWithItsBeginning(t *testing.T) {
	got := rows(longExample().longRuns())
	if want := "| a policy of 1,000 MB | 800 | 200 | 10 | 2 | 1,000 | 5 | 9 |"; len(got) != 1 || got[0] != want {
		t.Errorf("rows %q, want %q", got, want)
	}
}

func TestEveryImageOfTheLongRunsIsDrawn(t *testing.T) {
	dir := t.TempDir()
	must(t, longExample().WritePlots(dir))
	page, err := os.ReadFile("../../docs/comparison/README.md")
	if err != nil {
		t.Fatal(err)
	}
	images := regexp.MustCompile(`\]\((long-.+)\)`).FindAllStringSubmatch(string(page), -1)
	if len(images) != 4 {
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
