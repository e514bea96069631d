package report

import (
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
	"paxos/internal/lab/testutil/ensure"
)

// must ends the test if an error is not nil.
var must = ensure.NoError

var (
	full  = measure.Load{Payload: 64, InFlight: 1024}
	light = measure.Load{Payload: 64, Rate: 100}
	heavy = measure.Load{Payload: 64, Rate: 1000}
)

// rounds returns a phase of one second for each rate.
func rounds(system string, l measure.Load, p50 time.Duration, rates ...uint64) (all []measure.Sample) {
	for _, rate := range rates {
		all = append(all, measure.Sample{
			Condition: "host", System: system, Load: l, Rounds: 3, CPU: time.Second, PeakRSS: 50 << 20, Written: int64(rate) * 2 * 64 * 3 * 5,
			Result: load.Result{Operations: rate, Offered: uint64(l.Rate), All: 2 * rate, Elapsed: time.Second, P50: p50, P99: 2 * p50},
		})
	}
	return all
}

func example() Report {
	raw := measure.Raw{
		Conditions: []measure.ConditionInfo{{Condition: system.OneHost}},
		Systems: []measure.SystemInfo{
			{Name: "ours", Ours: true, Server: true, FailOvers: []time.Duration{1400 * time.Millisecond, 90 * time.Millisecond, 100 * time.Millisecond}},
			{Name: "slow", Server: true}, {Name: "fast", Server: true}, {Name: "library"}, {Name: "bare", Bare: true},
		},
	}
	for _, samples := range [][]measure.Sample{
		rounds("ours", full, time.Millisecond, 900, 500, 100),
		rounds("slow", full, time.Second, 10),
		rounds("fast", full, time.Second, 100),
		rounds("library", full, time.Second, 2000),
		rounds("bare", full, time.Second, 5000),
		rounds("ours", light, 3*time.Millisecond, 100, 100, 10),
		rounds("fast", light, 2*time.Millisecond, 100, 100, 100),
		rounds("slow", light, time.Millisecond, 100, 10, 10),
		rounds("ours", heavy, 4*time.Millisecond, 1000, 1000),
		rounds("slow", heavy, time.Millisecond, 1000),
	} {
		raw.Samples = append(raw.Samples, samples...)
	}
	return Make(raw)
}

func TestACellHasMediansAndTheRatioToTheBestPeerOfItsClass(t *testing.T) {
	c, _ := example().Find("host", "ours", full)
	if c.PerSecond != 500 || c.Least != 100 || c.Most != 900 || c.Ratio != 5 || c.CPU != 1000 || c.Written != 5 {
		t.Errorf("%+v", c)
	}
}

func TestARateIsSustainedOnlyInAMajorityOfAllRounds(t *testing.T) {
	for _, l := range []measure.Load{light, heavy} {
		for system, want := range map[string]bool{"ours": false, "slow": true} {
			if c, ok := example().Find("host", system, l); !ok || c.Overloaded != want {
				t.Errorf("%s, %s: %+v", system, l, c)
			}
		}
	}
}

// rows returns the rows of a table without their padding.
func rows(table string) (all []string) {
	for _, line := range strings.Split(strings.TrimSpace(table), "\n")[2:] {
		all = append(all, strings.Join(strings.Fields(line), " "))
	}
	return all
}

func TestTheSummarySeparatesServersFromLibraries(t *testing.T) {
	got := strings.Join(rows(example().summary("host")), "")
	want := "| *servers* | || ours | 500 || slow | 10 || fast | 100 || *libraries, in process* | || library | 2,000 || bare | 5,000 |"
	if got != want {
		t.Errorf("summary\n%s, want\n%s", got, want)
	}
}

func TestFailOverHasItsMedianAndItsExtremes(t *testing.T) {
	if got := rows(example().failOvers()); len(got) != 1 || got[0] != "| ours | 100 | 90 | 1,400 | 3 |" {
		t.Errorf("%q", got)
	}
}

func TestTheSetupNamesTheRoundsOfLatenciesIfTheyDiffer(t *testing.T) {
	r := example()
	if got := r.rounds(); got != " Rounds: 3." {
		t.Errorf("%q", got)
	}
	r.Cells[len(r.Cells)-1].Rounds = 1
	if got := r.rounds(); got != " Rounds: 3, and 1 for random arrivals." {
		t.Errorf("%q", got)
	}
}
