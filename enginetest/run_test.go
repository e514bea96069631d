package enginetest

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"paxos/engine"
	"paxos/internal/lab/sim"
	"paxos/internal/lab/testutil/size"
)

// store counts the occurrences of each word. Its fields enable mistakes.
type store struct {
	words map[string]int
	total int

	random, forgets, mixes, keeps, modifies bool
	last                                    []byte
}

func (s *store) Apply(command []byte) any {
	s.words[string(command)]++
	s.total++
	switch {
	case s.random:
		for word := range s.words { // a random one
			return word
		}
	case s.modifies:
		defer clear(command)
	case s.keeps:
		defer func() { s.last = command }()
		return string(s.last)
	}
	return fmt.Sprint(s.words[string(command)], s.total)
}

func (s *store) Snapshot(w io.Writer) error {
	total := s.total
	if s.forgets {
		total = 0
	}
	return json.NewEncoder(w).Encode(map[string]any{"words": s.words, "total": total})
}

func (s *store) Restore(r io.Reader) error {
	var state struct {
		Words map[string]int
		Total int
	}
	if err := json.NewDecoder(r).Decode(&state); err != nil {
		return err
	}
	if !s.mixes {
		s.total = 0
	}
	s.words, s.total = state.Words, s.total+state.Total
	return nil
}

func machineOf(mistakes store) Machine {
	return Machine{
		New: func() engine.Machine {
			s := mistakes
			s.words = map[string]int{}
			return &s
		},
		Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "word %d", r.IntN(20)) },
	}
}

// recorder is a testing.TB that records failures instead of reporting them.
type recorder struct {
	testing.TB
	failures bytes.Buffer
}

func (r *recorder) Error(args ...any) { fmt.Fprintln(&r.failures, args...) }

func TestMain(m *testing.M) {
	flag.Parse()
	minimiseRuns = size.Among(1, 3, 10)
	m.Run()
}

// passes runs a test that should pass. At the small size, it has a fifth of the clusters.
func passes(t *testing.T, m Machine) {
	t.Helper()
	defer func(n uint64) { *runs = n }(*runs)
	*runs = max(*runs/uint64(size.Stride(5)), 1)
	Run(t, m)
}

// failure runs a test that should fail, and returns its report.
func failure(t *testing.T, m Machine) string {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2)) // more workers would only begin seeds after the one that fails
	r := &recorder{TB: t}
	Run(r, m)
	return r.failures.String()
}

func TestACorrectMachinePasses(t *testing.T) {
	m := machineOf(store{})
	m.Model = func() engine.Machine { return &model{words: map[string]int{}} }
	m.State = func(s engine.Machine) string { return fmt.Sprint(s.(*store).words, s.(*store).total) }
	passes(t, m)
}

// In a short run, no command may follow the first restore.
func TestAFurtherCommandShowsWhatASnapshotLacks(t *testing.T) {
	m := machineOf(store{forgets: true})
	for seed := range uint64(20) {
		if f := sim.Run(sim.Options{Seed: seed, Steps: 1000, Faults: []string{}, Machine: &m}).Failure; f != nil && strings.Contains(f.Message, "a further one") {
			return
		}
	}
	t.Error("no run found the mistake at its end")
}

// With the race detector, the last two are left out: they need many runs.
func TestMistakesAreFound(t *testing.T) {
	for _, c := range size.FirstWithRace(3, []struct {
		name     string
		mistakes store
		report   string
	}{
		{"a result depends on the order of a map", store{random: true}, "returned word"},
		{"the bytes of a command are kept", store{keeps: true}, "returned ####"},
		{"the bytes of a command are modified", store{modifies: true}, "modified the bytes"},
		{"a snapshot lacks a part", store{forgets: true}, "returned"},
		{"a part of the old state is kept", store{mixes: true}, "returned"},
	}) {
		t.Run(c.name, func(t *testing.T) {
			if got := failure(t, machineOf(c.mistakes)); !strings.Contains(got, c.report) || !strings.Contains(got, "-enginetest.seed") {
				t.Errorf("the report is %q", got)
			}
		})
	}
}

func TestTheSeedOfAReportRepeatsItsFailure(t *testing.T) {
	m := machineOf(store{keeps: true})
	first := failure(t, m)
	_, rest, _ := strings.Cut(first, "-enginetest.seed ")
	defer func() { *seed = 0 }()
	if _, err := fmt.Sscan(rest, seed); err != nil {
		t.Fatalf("%v in the report %q", err, first)
	}
	if again := failure(t, m); again != first || !strings.Contains(first, "The shortest run found") {
		t.Errorf("the report is\n%s\nand with its seed\n%s", first, again)
	}
}

// concurrent is a store that writes its snapshots while it applies commands.
type concurrent struct {
	store
	shares bool // the mistake: the view changes with the store
}

func (c *concurrent) PrepareSnapshot() (engine.Snapshot, error) {
	if c.shares {
		return view{&c.store}, nil
	}
	return view{&store{words: maps.Clone(c.words), total: c.total}}, nil
}

type view struct{ *store }

func (v view) Persist(w io.Writer) error {
	if _, err := w.Write(nil); err != nil { // lets other events happen
		return err
	}
	return v.Snapshot(w)
}

func (view) Release() {}

// With the race detector, only the correct machine is tested.
func TestSnapshotsAreWrittenWhileCommandsAreApplied(t *testing.T) {
	m := machineOf(store{})
	m.New = func() engine.Machine { return &concurrent{store: store{words: map[string]int{}}} }
	passes(t, m)
	if size.Race {
		return
	}
	m.New = func() engine.Machine { return &concurrent{store{words: map[string]int{}}, true} }
	if got := failure(t, m); !strings.Contains(got, "restored from the snapshot") {
		t.Errorf("the report is %q", got)
	}
}

// durable is a store that keeps its state when the engine ends.
type durable struct {
	store
	position      uint64
	skips, forget bool // its mistakes: some positions are not stored; Restore keeps the old one
}

func (d *durable) Applied() uint64 { return d.position }

func (d *durable) ApplyAt(index uint64, command []byte) any {
	if !d.skips || d.words[string(command)] == 0 {
		d.position = index + 1
	}
	return d.Apply(command)
}

func (d *durable) Restore(r io.Reader) error {
	err := d.store.Restore(r)
	if !d.forget {
		d.position = 0
	}
	return err
}

// With the race detector, only the correct machine is tested.
func TestADurableMachineKeepsItsState(t *testing.T) {
	m := machineOf(store{})
	m.New = func() engine.Machine { return &durable{store: store{words: map[string]int{}}} }
	passes(t, m)
	if size.Race {
		return
	}
	m.New = func() engine.Machine { return &durable{store: store{words: map[string]int{}}, skips: true} }
	if got := failure(t, m); !strings.Contains(got, "after ApplyAt of command") {
		t.Errorf("the report is %q", got)
	}
	m.New = func() engine.Machine { return &durable{store: store{words: map[string]int{}}, forget: true} }
	defer func(n uint64) { *runs = n }(*runs)
	*runs = 1 // each run restores a machine that is behind
	if got := failure(t, m); !strings.Contains(got, "Applied returned") || !strings.Contains(got, "after Restore") {
		t.Errorf("the report is %q", got)
	}
}

func TestAStateThatDiffersAfterRestoreIsFoundAtOnce(t *testing.T) {
	m := machineOf(store{forgets: true})
	m.State = func(s engine.Machine) string { return fmt.Sprint(s.(*store).total) }
	if got := failure(t, m); !strings.Contains(got, "the state after Restore is not that of the Snapshot") {
		t.Errorf("the report is %q", got)
	}
}

func TestAMachineMustDoWhatItsModelDoes(t *testing.T) {
	m := machineOf(store{})
	m.Model = func() engine.Machine { return &model{words: map[string]int{}, off: 1} }
	if got := failure(t, m); !strings.Contains(got, "returned 1 1; want 2 1") {
		t.Errorf("the report is %q", got)
	}
}

func TestCommandsMustBeShortAndRepeatable(t *testing.T) {
	m, calls := machineOf(store{}), 0
	m.Command = func(*rand.Rand) []byte { calls++; return fmt.Append(nil, calls) }
	*runs = 1
	defer func(n uint64) { *runs = n }(20)
	if got := failure(t, m); !strings.Contains(got, "must depend only on its argument") {
		t.Errorf("the report is %q", got)
	}
	m.Command = func(*rand.Rand) []byte { return make([]byte, 5000) }
	if got := failure(t, m); !strings.Contains(got, "5000 bytes") {
		t.Errorf("the report is %q", got)
	}
}

// model is a store without snapshots.
type model struct {
	engine.Machine
	words      map[string]int
	total, off int
}

func (m *model) Apply(command []byte) any {
	m.words[string(command)]++
	m.total++
	return fmt.Sprint(m.words[string(command)]+m.off, m.total)
}
