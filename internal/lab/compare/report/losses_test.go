package report

import (
	"slices"
	"testing"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

func wantLosses(t *testing.T, r Report, want ...string) {
	t.Helper()
	var got []string
	if table := r.losses(); table[0] == '|' {
		got = rows(table)
	}
	if !slices.Equal(got, want) {
		t.Errorf("losses %q, want %q", got, want)
	}
}

// duel returns a report with a cell of this project and one of a peer.
func duel(ours, peer Cell) Report {
	ours.System = "ours"
	ours.Condition = system.OneHost.Name
	peer.System = "peer"
	peer.Condition = system.OneHost.Name
	return Report{
		Conditions: []measure.ConditionInfo{{Condition: system.OneHost}},
		Systems:    []measure.SystemInfo{{Name: "ours", Ours: true}, {Name: "peer"}},
		Cells:      []Cell{ours, peer},
	}
}

func TestLossesAreAgainstPeersOfTheSameClassThatKeptUp(t *testing.T) {
	wantLosses(t, example(),
		"| ours | host | 64 B, 100 arrivals/s | p50, ms | fast | 3 | 2 |",
		"| ours | host | 64 B, 100 arrivals/s | p99, ms | fast | 6 | 4 |")
}

func TestALossIsMoreThanTheMargin(t *testing.T) {
	ours := Cell{Load: full, PerSecond: 100}
	wantLosses(t, duel(ours, Cell{Load: full, PerSecond: 109}))
	wantLosses(t, duel(ours, Cell{Load: full, PerSecond: 111}), "| ours | host | 64 B, 1,024 in flight | writes/s | peer | 100 | 111 |")
}

func TestAnOverloadIsALossDespiteBetterFigures(t *testing.T) {
	r := duel(Cell{Load: heavy, P50: time.Millisecond, Overloaded: true}, Cell{Load: heavy, P50: time.Second})
	wantLosses(t, r, "| ours | host | 64 B, 1,000 arrivals/s | p50, ms | peer | overloaded | 1,000 |")
}

func TestReadsLoseOnlyToReadsOfTheSameConsistency(t *testing.T) {
	linearizable := measure.Load{Op: load.ReadAny, InFlight: 16}
	local := measure.Load{Op: load.ReadAny, InFlight: 16, Local: true}
	peer := Cell{Load: local, PerSecond: 30}
	wantLosses(t, duel(Cell{Load: linearizable, PerSecond: 10}, peer))
	wantLosses(t, duel(Cell{Load: local, PerSecond: 20}, peer), "| ours | host | local reads of any entry, 16 in flight | requests/s | peer | 20 | 30 |")
}

func TestEachFigureBesideReadersCanBeALoss(t *testing.T) {
	l := measure.Load{Op: load.Watched, Payload: 64, Rate: 100, Watchers: 2}
	const row = "| ours | host | 64 B, 100 arrivals/s, beside 2 watchers | "
	wantLosses(t, duel(
		Cell{Load: l, DeliveryP99: 9 * time.Millisecond, ReadersPerSecond: 100, CPU: 8, RSS: 7 << 20},
		Cell{Load: l, DeliveryP99: 3 * time.Millisecond, ReadersPerSecond: 200, CPU: 2, RSS: 1 << 20}),
		row+"delivery: p99, ms | peer | 9 | 3 |",
		row+"values/s to the readers | peer | 100 | 200 |",
		row+"CPU s per million | peer | 8 | 2 |",
		row+"memory, MiB | peer | 7 | 1 |")
}

func TestASlowerFailOverIsALoss(t *testing.T) {
	r := duel(Cell{}, Cell{})
	r.Systems[0].FailOvers = []time.Duration{time.Millisecond, 2 * time.Second, 3 * time.Second}
	r.Systems[1].FailOvers = []time.Duration{time.Second}
	wantLosses(t, r, "| ours | host | kill -9 of the leader | fail-over, ms | peer | 2,000 | 1,000 |")
}

func TestBulkWorkLosesOnlyWhereAPeerWasMeasured(t *testing.T) {
	r := bulkExample()
	wantLosses(t, r, "| ours | host | appends after the fill | p99, ms | peer | 16 | 7 |")
	r.Systems[0].Ours = false
	r.Systems[1].Ours = true
	wantLosses(t, r,
		"| peer | host | wait for rest | time, s | ours | 300 | 40 |",
		"| peer | host | an empty member catches up | time, s | ours | 30 | 6 |",
		"| peer | host | appends while a member catches up | p99, ms | ours | 9 | 8 |")
}
