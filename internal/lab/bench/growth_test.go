package bench

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/local/process"
)

// costing returns samples with the given costs.
func costing(costs ...float64) (all []Sample) {
	for i, c := range costs {
		all = append(all, Sample{Commands: uint64(i+1) * 1000, CPUSecondsPerMillion: c})
	}
	return all
}

func TestGrowthComparesTheLastQuarterWithTheFirstAfterTheWarmUp(t *testing.T) {
	for _, c := range []struct {
		costs []float64
		want  float64
	}{
		{nil, 0},
		{[]float64{9, 1, 1, 1}, 0}, // too few samples after the warm-up
		{[]float64{0, 0, 0, 0, 0}, 0},
		{[]float64{9, 1, 1, 1, 1}, 1},
		{[]float64{9, 2, 2, 3, 3}, 1.5},
		{[]float64{9, 4, 3, 2, 1}, 0.25},
		{[]float64{9, 1, 1, 50, 1, 1, 1, 1, 1, 2, 2, 70, 2}, 2}, // the median ignores outliers
		{[]float64{1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1}, 1},
	} {
		if got := growth(costing(c.costs...), func(s *Sample) float64 { return s.CPUSecondsPerMillion }); got != c.want {
			t.Errorf("costs %v grow by %g, want %g", c.costs, got, c.want)
		}
	}
}

func TestASampleJoinsWhatTheLoadSawAndWhatWasSeenOfTheProcesses(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(int64(100+s), 0) }
	m := Readings{
		{At: at(0), CPU: time.Second},
		{At: at(1), CPU: 3 * time.Second, Each: map[string]UsageFigures{"server 1": {Anon: 7}, "server 2": {Anon: 5, Disk: 3}}},
		{At: at(2), CPU: 4 * time.Second},
	}
	all := samplesOf([]Result{{Values: 1_000_000, Elapsed: time.Second, Ended: at(1)}, {Values: 500_000, Elapsed: time.Second, Ended: at(2)}}, m)
	if len(all) != 2 || all[0].CPUSecondsPerMillion != 2 || all[1].CPUSecondsPerMillion != 2 || all[1].Commands != 1_500_000 || all[0].PerSecond != 1e6 {
		t.Fatalf("%+v", all)
	}
	if all[0].Anon() != 12 || all[0].Most("server") != (UsageFigures{Anon: 7, Disk: 3}) {
		t.Errorf("%+v: %d, %+v", all[0], all[0].Anon(), all[0].Most("server"))
	}
}

func TestPhasesMakeUpTheRun(t *testing.T) {
	o := GrowthOptions{Every: 400, InFlight: 3, Bytes: 5}
	all := o.phases(1000)
	if len(all) != 3 || all[0].Commands != 400 || all[2].Commands != 200 || all[0].Warmup == 0 || all[1].Warmup != 0 || all[1].InFlight != 3 || all[1].Bytes != 5 {
		t.Errorf("%+v", all)
	}
}

func TestNeighbouringValuesShareNothing(t *testing.T) {
	var c listCluster
	seen := make(map[string]bool)
	for range 1024 {
		v := c.nextValue(64).String()
		if len(v) != 66 || seen[v[1:9]] {
			t.Fatalf("%q has the wrong size, or the same start as another value", v)
		}
		seen[v[1:9]] = true
	}
}

func TestSeveralStopAtTheFirstFailure(t *testing.T) {
	var mu sync.Mutex
	done, wrong := 0, errors.New("wrong")
	err := runSeveral(t.Context(), 1000, func(context.Context) error {
		mu.Lock()
		defer mu.Unlock()
		if done++; done > 10 {
			return wrong
		}
		return nil
	})
	if !errors.Is(err, wrong) || done > 10+sessionsAtOnce {
		t.Errorf("%v after %d", err, done)
	}
	if err := runSeveral(t.Context(), 3, func(context.Context) error { return nil }); err != nil {
		t.Error(err)
	}
}

// grown returns a report of two long runs and two runs with several sessions.
func grown() *GrowthReport {
	run := func(what, process string, sessions int) GrowthRun {
		g := GrowthRun{What: what, Sessions: sessions, Commands: 30_000, CPUGrowth: 1.25, AnonGrowth: 1, BesideFresh: 1.02, Turns: make([]Turn, 3)}
		for i := range 30 {
			g.Samples = append(g.Samples, Sample{
				Commands: uint64(i+1) * 1000, PerSecond: 1_234_567, P50: time.Millisecond, P99: 2 * time.Millisecond, CPUSecondsPerMillion: float64(sessions),
				Processes: map[string]UsageFigures{process + " 1": {Anon: 30 << 20, RSS: 50 << 20, Disk: 70 << 20}},
			})
		}
		return g
	}
	return &GrowthReport{
		Long:     []GrowthRun{run(GrowthRoles, "acceptor", 1), run(GrowthServers, "server", 1)},
		Sessions: []GrowthRun{run(GrowthRoles, "acceptor", 2), run(GrowthRoles, "acceptor", 5)},
	}
}

func TestTheTextReportsHowCostsGrow(t *testing.T) {
	var b strings.Builder
	if err := grown().WriteText(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"list servers, 30,000 commands: CPU time per command grows by a factor of 1.25", "3 of them, a command costs 1.02 times", "1,234,567", "30 (50)", "70", "1.000 ms", "5.00      1.02"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, &b)
		}
	}
}

func TestThePlotsHaveALineForEachCurve(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "plots")
	if err := grown().WritePlots(dir); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string][]string{
		"growth-cpu.svg": {">roles<", ">list servers<"}, "growth-memory.svg": {">acceptor<", ">server<"}, "growth-disk.svg": {">server<"},
		"growth-rate.svg": {">roles<"}, "growth-latency.svg": {">roles, p50<", ">list servers, p99<"},
	} {
		text, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			t.Fatal(err)
		}
		for _, w := range want {
			if !strings.Contains(string(text), w) {
				t.Errorf("%s: no %s", file, w)
			}
		}
		for d := xml.NewDecoder(strings.NewReader(string(text))); ; {
			if _, err := d.Token(); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
		}
	}
}

// played is a fake cluster in which each command takes a fixed CPU time.
type played struct {
	cost   time.Duration
	opened int
	log    *[]string
	ended  bool
	failed error // of a process
}

func (p *played) open(_ context.Context, _ *GrowthOptions, sessions int) error {
	p.opened = sessions
	return nil
}
func (p *played) Check() error { return p.failed }
func (p *played) Stop() error  { p.ended = true; return nil }
func (p *played) Close()       { p.ended = true }

func (p *played) load(_ context.Context, _ *GrowthOptions, commands uint64) ([]Result, Readings, error) {
	*p.log = append(*p.log, fmt.Sprint(commands, " at ", p.cost))
	end := time.Unix(100, 0)
	m := Readings{{At: end.Add(-time.Second)}, {At: end, CPU: p.cost * time.Duration(commands)}}
	return []Result{{Values: commands, Elapsed: time.Second, Ended: end}}, m, nil
}

func TestARunTakesTurnsWithAFreshClusterAndNeitherIsAlwaysFirst(t *testing.T) {
	var log []string
	var all []*played
	o := GrowthOptions{Dir: t.TempDir(), Every: 10, newTestCluster: func() growthCluster {
		p := &played{cost: []time.Duration{3 * time.Second, 2 * time.Second}[len(all)], log: &log}
		all = append(all, p)
		return p
	}}
	run, err := o.one(t.Context(), GrowthRoles, 7, 50, 3)
	if err != nil {
		t.Fatal(err)
	}
	want := "[50 at 3s 10 at 3s 10 at 2s 10 at 2s 10 at 3s 10 at 3s 10 at 2s 10 at 2s 10 at 3s]"
	if fmt.Sprint(log) != want || run.BesideFresh != 1.5 || len(run.Turns) != 3 || len(run.Samples) != 1 {
		t.Errorf("%v; %+v", log, run)
	}
	if len(all) != 2 || all[0].opened != 6 || all[1].opened != 0 || !all[0].ended || !all[1].ended {
		t.Errorf("clusters %+v, %+v", all[0], all[1])
	}
}

func TestAFactorThatWasNotMeasuredIsNotPrintedAsZero(t *testing.T) {
	short := []GrowthRun{{What: GrowthRoles, Samples: costing(1, 1)}}
	var text strings.Builder
	if err := (&GrowthReport{Long: short, Sessions: short}).WriteText(&text); err != nil {
		t.Fatal(err)
	}
	if got := text.String(); strings.Contains(got, " 0.00 ") || strings.Contains(got, "factor of 0.00") || !strings.Contains(got, "--commands") {
		t.Errorf("printed:\n%s", got)
	}
}

func TestTheReportGivesTheDataAsAMultipleOfTheMemoryLimit(t *testing.T) {
	for limit, want := range map[uint64]float64{0: 0, 100 << 20: 2.5} {
		o := GrowthOptions{Dir: t.TempDir(), Clusters: []string{GrowthRoles}, Commands: 250 << 10, Bytes: 1 << 10, MemoryLimit: limit}
		o.newTestCluster = func() growthCluster { return &played{log: new([]string)} }
		r, err := RunGrowth(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		if r.MemoryLimit != limit || r.Long[0].DataPerLimit != want {
			t.Errorf("the data is %g times a limit of %d, want %g times %d", r.Long[0].DataPerLimit, r.MemoryLimit, want, limit)
		}
		var text strings.Builder
		if err := r.WriteText(&text); err != nil {
			t.Fatal(err)
		}
		for _, part := range []string{"memory limit", "limit of 100.0 MiB", "2.50 times the memory limit"} {
			if strings.Contains(text.String(), part) != (limit > 0) {
				t.Errorf("%q with a limit of %d:\n%s", part, limit, &text)
			}
		}
	}
}

func TestARunFailsIfAProcessHasEndedAlthoughTheLoadHasNot(t *testing.T) {
	o := GrowthOptions{Dir: t.TempDir()}
	o.newTestCluster = func() growthCluster { return &played{log: new([]string), failed: process.ErrMemoryLimit} }
	if _, err := o.one(t.Context(), GrowthServers, 1, 10, 0); !errors.Is(err, process.ErrMemoryLimit) {
		t.Errorf("error %v", err)
	}
}
