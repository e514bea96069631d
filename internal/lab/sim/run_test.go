package sim

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"

	"paxos/internal/lab/fault"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/size"
)

// At the small size, most of these tests take only some of their seeds.

var must = ensure.NoError

// sound runs a seed, and fails the test if a check fails.
func sound(t *testing.T, o Options) *Result {
	t.Helper()
	r := Run(o)
	if r.Failure != nil {
		t.Fatalf("seed %d (%s): %v", o.Seed, r.Shape, r.Failure)
	}
	return r
}

func TestTheSameSeedIsTheSameRun(t *testing.T) {
	for seed := uint64(1); seed <= size.Among[uint64](1, 1, 3); seed++ {
		for _, shape := range append(Shapes(), "") {
			o := Options{Seed: seed, Shape: shape, Steps: size.Pick(1000, 4000)}
			first := Run(o)
			repeats := map[string]*Result{"again": Run(o), "on one processor": onOneProcessor(o)}
			if shape == "" || size.Full() { // it takes longer than the other three runs together
				repeats["with another collector"] = collecting(o)
			}
			for name, again := range repeats {
				if first.Hash != again.Hash || first.Events != again.Events || fmt.Sprint(first.Counts) != fmt.Sprint(again.Counts) {
					t.Errorf("seed %d %s, %s: hash %x after %d events, then %x after %d",
						seed, shape, name, first.Hash, first.Events, again.Hash, again.Events)
				}
			}
		}
	}
}

func onOneProcessor(o Options) *Result {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	return Run(o)
}

func collecting(o Options) *Result {
	defer debug.SetGCPercent(debug.SetGCPercent(5))
	return Run(o)
}

func TestTwoSeedsAreTwoRuns(t *testing.T) {
	seen := map[uint64]uint64{}
	for seed := range uint64(20 / size.Stride(5)) {
		hash := Run(Options{Seed: seed, Steps: 2000}).Hash
		if other, taken := seen[hash]; taken {
			t.Errorf("seeds %d and %d have the same hash", seed, other)
		}
		seen[hash] = seed
	}
}

func TestWhatTheTraceCostsIsNotTheRun(t *testing.T) {
	o := Options{Seed: 3, Steps: 3000}
	silent := Run(o)
	lines := new(counter)
	o.Trace = lines
	if told := Run(o); told.Hash != silent.Hash || lines.n < 1000 {
		t.Errorf("hash %x with a trace of %d lines, %x without", told.Hash, lines.n, silent.Hash)
	}
}

type counter struct{ n int }

func (c *counter) Write(p []byte) (int, error) { c.n++; return len(p), nil }

func TestWithoutFaultsNothingGoesWrong(t *testing.T) {
	for seed := range uint64(4 / size.Stride(4)) {
		for _, shape := range Shapes() {
			r := sound(t, Options{Seed: seed, Shape: shape, Steps: 3000, Faults: []string{}})
			for _, what := range []string{"lost", "cut off", "duplicated", "delayed", "crashes", "stopped by errors", "connections given up"} {
				if r.Counts[what] != 0 {
					t.Errorf("seed %d %s: %s: %d", seed, shape, what, r.Counts[what])
				}
			}
			if len(r.Faults) > 0 || r.Counts["applied"] == 0 || r.Counts["elections"] == 0 {
				t.Errorf("seed %d %s: %d faults, counts %v", seed, shape, len(r.Faults), r.Counts)
			}
		}
	}
}

func TestAWideAreaNetworkIsSlow(t *testing.T) {
	far := 0
	for seed := range uint64(20) {
		w := newWorld(Options{Seed: seed, Faults: []string{fault.WAN}})
		if w.plan.wan {
			far++
			if l := w.network.link(w.hosts[0].end, w.hosts[0].end); l.base < w.plan.latency {
				t.Errorf("seed %d: %v", seed, l.base)
			}
		}
	}
	if far == 0 || far == 20 {
		t.Errorf("%d of 20 runs span several regions", far)
	}
}

// Leaving out faults changes the run, but not the other faults.
func TestAFaultThatIsLeftOutChangesNoOther(t *testing.T) {
	o := Options{Seed: 11, Steps: 5000}
	before := newWorld(o).nemesis.schedule
	o.Without = []int{0, 3}
	after := newWorld(o).nemesis.schedule
	if len(before) != len(after) || !after[0].Left || !after[3].Left {
		t.Fatalf("%d faults, then %d", len(before), len(after))
	}
	for i := range after {
		after[i].Left = false
	}
	if !slices.Equal(before, after) {
		t.Error("other faults changed, too")
	}
	r := Run(o)
	if len(r.Faults) > 3 && (!r.Faults[3].Left || r.Faults[3].Target != "") {
		t.Errorf("a fault that was left out has a target: %+v", r.Faults[3])
	}
}

func TestAWrongOptionIsNamed(t *testing.T) {
	for _, o := range []Options{{Steps: -1}, {Shape: "ring"}, {Faults: []string{"los"}}} {
		if o.Check() == nil {
			t.Errorf("%+v is accepted", o)
		}
	}
}

// An event is a delivery, turn, commit, or the like. By default, a seed runs
// 20,000 events with faults.
func BenchmarkEvents(b *testing.B) {
	for _, shape := range []string{ShapeRoles, ShapeServers} {
		b.Run(shape, func(b *testing.B) {
			events := 0
			for seed := uint64(0); b.Loop(); seed++ {
				events += Run(Options{Seed: seed % 100, Shape: shape}).Events
			}
			b.ReportMetric(float64(events)/b.Elapsed().Seconds(), "events/s")
		})
	}
}
