package report

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

func readersExample() Report {
	anyEntry := measure.Load{Op: load.ReadAny, InFlight: 16}
	anyLocal := measure.Load{Op: load.ReadAny, InFlight: 16, Local: true}
	pagesLocal := measure.Load{Op: load.ReadPage, InFlight: 32, Local: true}
	watched := rounds("ours", measure.Load{Op: load.Watched, Rate: 100, Watchers: 1000}, time.Millisecond, 100, 100, 100)
	for i, n := range []int{9, 5, 3} {
		watched[i].DeliveryP99 = time.Duration(n) * time.Millisecond
		watched[i].ReadersPerSecond = float64(n) * 1000
	}
	return Make(measure.Raw{
		Conditions: []measure.ConditionInfo{{Condition: system.OneHost}},
		Systems: []measure.SystemInfo{
			{Name: "ours", Ours: true, Reads: system.ReadCalls{Linearizable: "GET", Local: "local GET"}},
			{Name: "peer", Reads: system.ReadCalls{Local: "direct"}},
		},
		Samples: slices.Concat(
			rounds("ours", anyEntry, time.Millisecond, 10),
			rounds("ours", anyLocal, time.Millisecond, 20),
			rounds("peer", anyLocal, time.Millisecond, 30),
			rounds("peer", pagesLocal, time.Millisecond, 40),
			rounds("ours", measure.Load{Op: load.Single, InFlight: 64}, 3*time.Millisecond, 700),
			watched,
			rounds("peer", measure.Load{Op: load.Watched, Rate: 100}, time.Second, 10, 10, 10),
		),
	})
}

func TestTheTablesOfReadersAndCrowds(t *testing.T) {
	r := readersExample()
	_, reads, _ := strings.Cut(r.reads(), "\n\n")
	for table, want := range map[string][]string{
		reads: {
			"| ours | GET | linearizable | 10 | - |",
			"| ours | local GET | may be stale | 20 | - |",
			"| peer | direct | may be stale | 30 | 40 |",
		},
		r.crowds(): {"| ours | 700 | 6 |", "| peer | - | - |"},
		r.besideReaders(): {
			"| ours | 1,000 watchers | 2 | 5 | 5,000 |",
			"| peer (overloaded) | no readers | 2,000 | 0 | - |",
		},
	} {
		if got := rows(table); !slices.Equal(got, want) {
			t.Errorf("rows %q, want %q", got, want)
		}
	}
}

func TestAppendsBesideReadersDoNotReplaceThePlotsOfWrites(t *testing.T) {
	dir := t.TempDir()
	must(t, readersExample().WritePlots(dir))
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("files %v, error %v", files, err)
	}
}
