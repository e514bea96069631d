package lab

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/fault"
	"paxos/internal/lab/sim"
	"paxos/internal/sys/terminal"
)

// simRunFlags are the flags that determine a run of the simulator.
type simRunFlags struct {
	seed    uint64
	steps   int
	shape   string
	faults  []string
	without string
}

// simFlags are the flags of the simulator.
type simFlags struct {
	simRunFlags
	seeds     string
	trace     bool
	last      int
	workers   int
	keepGoing bool
	minimise  bool
	tries     int
	json      bool
}

// NewSim returns the command "sim".
func NewSim() *cobra.Command {
	var f simFlags
	cmd := &cobra.Command{
		Use:   "sim",
		Short: "Simulate clusters with faults, and check every step",
		Long: `Simulate clusters with faults, and check every step.

A seed determines a run: a complete cluster with its clients, network, disks, clocks and
faults, in one thread, with the production code. The same seed always gives exactly the
same run. After --steps events all faults end, and every acknowledged value must be
learned by all learners.

The run ends at the first failed check. --minimise searches for a shorter run with fewer
faults that fails the same check, and prints the end of its trace.

Kinds of fault (--faults; default: all; "none": no faults):
` + simFaultsHelp() + `

See docs/internals/simulator.md for details.`,
		Example: `  paxos sim --seed 7
  paxos sim --seed 7 --trace --faults loss,crash --shape servers | less
  paxos sim --seeds 1..10000
  paxos sim --seeds 1..1000 --steps 50000 --keep-going --json
  paxos sim --seed 7 --minimise`,
		Annotations: cli.ExitsTo(cli.ExitUsage).With(cli.ExitFailed, "a check failed; the last line is the command that repeats the run"),
		Args:        cobra.NoArgs,
		RunE:        cli.Action(f.run),
	}
	f.register(cmd)
	return cmd
}

func (f *simRunFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Uint64Var(&f.seed, "seed", 1, "`SEED` of a single run")
	flags.IntVar(&f.steps, "steps", sim.DefaultSteps, "number `N` of events with faults")
	flags.StringVar(&f.shape, "shape", "", "`SHAPE`, a preset of features: roles, servers, images, watched, kinds, hosts, values, unhealthy, storage, trims, hiccup or limp (default: any combination, chosen by the seed)")
	flags.StringSliceVar(&f.faults, "faults", nil, "`KINDS` of fault to inject, separated by commas (default: all)")
	flags.StringVar(&f.without, "without", "", "`NUMBERS` of scheduled faults to skip, such as 1,4-7")
	_ = cmd.RegisterFlagCompletionFunc("faults", completeFaults)
}

func (f *simFlags) register(cmd *cobra.Command) {
	f.simRunFlags.register(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.seeds, "seeds", "", "run the seeds in the range `A..B`, up to the first failure")
	flags.BoolVar(&f.trace, "trace", false, "print every event")
	flags.IntVar(&f.last, "last", 0, "with --trace: print only the last `N` lines; 0: all")
	flags.IntVar(&f.workers, "workers", 0, "with --seeds: number `N` of parallel runs (default: number of processors)")
	flags.BoolVar(&f.keepGoing, "keep-going", false, "with --seeds: continue after failures, and count them")
	flags.BoolVar(&f.minimise, "minimise", false, "search for a shorter run that fails the same check")
	flags.IntVar(&f.tries, "tries", 300, "with --minimise: maximum number `N` of runs")
	flags.BoolVar(&f.json, "json", false, "report in JSON, one line per result")
	cmd.MarkFlagsMutuallyExclusive("seed", "seeds")
	cmd.MarkFlagsMutuallyExclusive("trace", "json")
}

// simFaultsHelp lists the kinds of fault, eight on a line.
func simFaultsHelp() string {
	var lines []string
	for some := range slices.Chunk(sim.FaultKinds(), 8) {
		lines = append(lines, "  "+strings.Join(some, ", "))
	}
	return strings.Join(lines, ",\n")
}

// completeFaults completes the last name in a comma-separated list with
// kinds that are not in the list yet.
func completeFaults(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	comma := strings.LastIndexByte(typed, ',')
	before, last := typed[:comma+1], typed[comma+1:]
	var names []string
	for _, kind := range sim.FaultKinds() {
		if strings.HasPrefix(kind, last) && !slices.Contains(strings.Split(before, ","), kind) {
			names = append(names, before+kind)
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

func (f *simFlags) run(cmd *cobra.Command, _ []string) error {
	o, err := f.options(cmd)
	if err = cmp.Or(err, cli.CheckMinimum("--workers", f.workers, 0), cli.CheckMinimum("--last", f.last, 0), cli.CheckMinimum("--tries", f.tries, 0)); err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	if f.seeds == "" {
		return f.runOne(cmd, o)
	}
	from, to, err := seedRange(f.seeds)
	if err == nil && f.trace {
		err = errors.New("--trace requires a single --seed")
	}
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	return f.runMany(cmd, o, from, to)
}

// options returns the options of one run, after checking them.
func (f *simRunFlags) options(cmd *cobra.Command) (sim.Options, error) {
	o := sim.Options{Seed: f.seed, Steps: f.steps, Shape: f.shape}
	switch {
	case f.steps < 1:
		return o, fmt.Errorf("--steps %d: want at least 1", f.steps)
	case f.shape != "" && !slices.Contains(sim.Shapes(), f.shape):
		return o, fmt.Errorf("--shape %s: want one of %s", f.shape, strings.Join(sim.Shapes(), ", "))
	}
	if f.without != "" {
		var err error
		if o.Without, err = sim.ParseRanges(f.without); err != nil {
			return o, fmt.Errorf("--without: %w", err)
		}
	}
	if !cmd.Flags().Changed("faults") {
		return o, nil
	}
	return o, f.chooseFaults(&o)
}

// chooseFaults parses --faults.
func (f *simRunFlags) chooseFaults(o *sim.Options) error {
	o.Faults = []string{}
	for _, kind := range f.faults {
		switch {
		case kind == sim.NoFaults && len(f.faults) == 1:
		case !slices.Contains(sim.FaultKinds(), fault.Kind(kind)):
			return fmt.Errorf("--faults %s: want one of %s", kind, strings.Join(sim.FaultKinds(), ", "))
		default:
			o.Faults = append(o.Faults, fault.Kind(kind))
		}
	}
	return nil
}

// seedRange parses A..B.
func seedRange(text string) (from, to uint64, err error) {
	a, b, ok := strings.Cut(text, "..")
	if from, err = strconv.ParseUint(a, 10, 64); err == nil && ok {
		to, err = strconv.ParseUint(b, 10, 64)
	}
	if !ok || err != nil || from > to {
		return 0, 0, fmt.Errorf("--seeds %s: want A..B, such as 1..1000", text)
	}
	return from, to, nil
}

// runOne runs one seed.
func (f *simFlags) runOne(cmd *cobra.Command, o sim.Options) error {
	out := bufio.NewWriter(cmd.OutOrStdout())
	r := f.traced(out, o)
	if f.json {
		writeSimJSON(out, o, r)
	} else {
		writeSimText(out, r)
	}
	if r.Failure != nil {
		return f.failed(cmd, out, o, r)
	}
	return cli.IgnoreClosedOutput(out.Flush())
}

// traced runs o and prints the requested part of its trace. Write
// errors appear when out is flushed.
func (f *simFlags) traced(out io.Writer, o sim.Options) *sim.Result {
	tail := &sim.Tail{Lines: f.last}
	switch {
	case f.trace && f.last > 0:
		o.Trace = tail
	case f.trace:
		o.Trace = out
	}
	r := sim.Run(o)
	_, _ = tail.WriteTo(out)
	return r
}

// runMany runs the seeds from to to, both included.
func (f *simFlags) runMany(cmd *cobra.Command, o sim.Options, from, to uint64) error {
	out := bufio.NewWriter(cmd.OutOrStdout())
	status := terminal.NewStatus(cmd.ErrOrStderr())
	began, done, events, failures := time.Now(), 0, 0, 0
	var lost error // write error of out
	ctx, stop := context.WithCancel(cmd.Context())
	defer stop()
	many := sim.RunMany(ctx, sim.ManyOptions{
		Run: o, From: from, To: to, Workers: cmp.Or(f.workers, runtime.GOMAXPROCS(0)), KeepGoing: f.keepGoing,
		Each: func(r *sim.Result) {
			done, events = done+1, events+r.Events
			if r.Failure != nil {
				failures++
			}
			status.Update("%s of %s seeds, %s events/s, %s", terminal.Number(done), terminal.Number(to-from+1),
				terminal.Number(perSecond(uint64(events), time.Since(began))), terminal.Count(failures, "failure", "failures"))
			if err := f.writeEach(out, o, r, status.Clear); err != nil {
				lost = err
				stop()
			}
		},
	})
	status.Clear()
	if lost != nil && failures == 0 {
		return cli.IgnoreClosedOutput(lost)
	}
	f.writeSummary(out, &many)
	return f.verdict(cmd, out, o, &many)
}

// writeEach prints the result of one of many runs. As text it prints only
// failures, and only with --keep-going.
func (f *simFlags) writeEach(out *bufio.Writer, o sim.Options, r *sim.Result, clear func()) error {
	o.Seed = r.Seed
	switch {
	case f.json:
		writeSimJSON(out, o, r)
		return out.Flush()
	case r.Failure != nil && f.keepGoing:
		clear()
		fmt.Fprintf(out, "seed %d: %v\n", r.Seed, r.Failure)
		return out.Flush()
	}
	return nil
}

// verdict prints the first failure, if there is one, and returns the command's error.
func (f *simFlags) verdict(cmd *cobra.Command, out *bufio.Writer, o sim.Options, many *sim.Many) error {
	if r := many.First(); r != nil {
		o.Seed = r.Seed
		if !f.json {
			writeSimText(out, r)
		}
		return f.failed(cmd, out, o, r)
	}
	if err := out.Flush(); err != nil {
		return cli.IgnoreClosedOutput(err)
	}
	if !many.Complete {
		return errors.New("interrupted")
	}
	return nil
}

// failed minimises a failing run if requested, prints the command that repeats it,
// and returns the command's error.
func (f *simFlags) failed(cmd *cobra.Command, out *bufio.Writer, o sim.Options, r *sim.Result) error {
	if f.minimise {
		o, r = f.minimiseRun(cmd, out, o, r)
	}
	if !f.json {
		if r.Shape != sim.ShapeRoles && os.Getenv(envPlanted) == "" { // the page has no planted bugs
			fmt.Fprintf(out, "to see the run in a browser:\n  go run ./cmd/paxos play %s\n", strings.Join(o.Args(), " "))
		}
		fmt.Fprintf(out, "to repeat the run:\n  %s --trace\n", repeatCommand(o))
	}
	if err := cli.IgnoreClosedOutput(out.Flush()); err != nil {
		return err
	}
	return fmt.Errorf("seed %d: %w", r.Seed, r.Failure)
}

// envPlanted selects a bug in a program that internal/lab/sim/planted has built.
const envPlanted = "PAXOS_PLANTED"

// repeatCommand returns the command that repeats a run. Only this very program has a planted bug.
func repeatCommand(o sim.Options) string {
	bug := os.Getenv(envPlanted)
	if bug == "" {
		return o.Command()
	}
	return fmt.Sprintf("%s=%s %s sim %s", envPlanted, bug, terminal.ShellWords(os.Args[0]), strings.Join(o.Args(), " "))
}

// traceEnd is how many lines of a minimised run's trace are printed.
const traceEnd = 60

// minimiseRun minimises a failing run, and prints the end of its trace.
func (f *simFlags) minimiseRun(cmd *cobra.Command, out *bufio.Writer, o sim.Options, r *sim.Result) (sim.Options, *sim.Result) {
	status := terminal.NewStatus(cmd.ErrOrStderr())
	best := sim.Minimise(cmd.Context(), o, r, f.tries, func(what string) { status.Show("smaller: %s", what) })
	status.Clear()
	if f.json {
		writeSimJSON(out, best.Options, best.Result)
		return best.Options, best.Result
	}
	tail := &sim.Tail{Lines: traceEnd}
	traced := best.Options
	traced.Trace = tail
	sim.Run(traced)
	fmt.Fprintf(out, "\nthe smallest run that fails the same check, after %s; its faults and the end of its trace:\n", terminal.Count(best.Runs, "run", "runs"))
	writeSimFaults(out, best.Result)
	fmt.Fprintln(out)
	_, _ = tail.WriteTo(out)
	fmt.Fprintf(out, "%v\n\n", best.Result.Failure)
	return best.Options, best.Result
}

func perSecond(n uint64, d time.Duration) uint64 {
	if d <= 0 {
		return 0
	}
	return uint64(float64(n) / d.Seconds())
}

// writeSimText prints a result as text. Errors of out appear when it is flushed,
// as with all functions below.
func writeSimText(out io.Writer, r *sim.Result) {
	var counts []string
	for _, name := range slices.Sorted(maps.Keys(r.Counts)) {
		counts = append(counts, name+": "+terminal.Number(r.Counts[name])) // the names have no singular
	}
	further := slices.DeleteFunc(slices.Clone(r.Features), func(name string) bool { return name == r.Shape })
	fmt.Fprintf(out, "seed %d: %s, %s, %s\n", r.Seed, strings.Join(append([]string{r.Shape}, further...), "+"), terminal.Count(r.Acceptors, "acceptor", "acceptors"), terminal.Count(r.Clients, "client", "clients"))
	fmt.Fprintf(out, "  %s events, %s of them with faults, in %v; hash %016x\n",
		terminal.Number(r.Events), terminal.Number(r.Steps), r.Simulated.Round(time.Millisecond), r.Hash)
	fmt.Fprintf(out, "  %s\n", strings.Join(counts, ", "))
	if r.Failure == nil {
		fmt.Fprintln(out, "all checks passed")
		return
	}
	writeSimFaults(out, r)
	fmt.Fprintln(out, r.Failure)
}

// faultsShown is how many faults of a failed run are printed: the last ones.
const faultsShown = 20

// writeSimFaults prints the scheduled faults that happened before the failure.
func writeSimFaults(out io.Writer, r *sim.Result) {
	happened := slices.DeleteFunc(slices.Clone(r.Faults), func(f sim.Fault) bool {
		return f.Left || f.Target == "" || f.At > r.Failure.At
	})
	if more := len(happened) - faultsShown; more > 0 {
		fmt.Fprintf(out, "  %s, then\n", terminal.Count(more, "earlier fault", "earlier faults"))
		happened = happened[more:]
	}
	for _, f := range happened {
		until := ""
		if f.Until != 0 {
			until = fmt.Sprintf(" until %v", f.Until)
		}
		fmt.Fprintf(out, "  fault %d, %v%s: %s %s: %s\n", f.Number, f.At, until, f.Kind, f.Target, f.What)
	}
}

// SimJSON is the --json format of a result.
type SimJSON struct {
	Seed      uint64         `json:"seed"`
	Shape     string         `json:"shape"`
	Features  []string       `json:"features,omitempty"`
	Acceptors int            `json:"acceptors"`
	Clients   int            `json:"clients"`
	Steps     int            `json:"steps"`
	Events    int            `json:"events"`
	Simulated float64        `json:"simulated_seconds"`
	Hash      string         `json:"hash"`
	Faults    int            `json:"faults"` // scheduled
	Counts    map[string]int `json:"counts"`
	Failure   *simFailure    `json:"failure,omitempty"`
}

type simFailure struct {
	Check   string  `json:"check"`
	Message string  `json:"message"`
	Event   int     `json:"event"`
	At      float64 `json:"at_seconds"`
	Repeat  string  `json:"repeat"` // the command
}

func writeSimJSON(out io.Writer, o sim.Options, r *sim.Result) {
	j := SimJSON{
		Seed: r.Seed, Shape: r.Shape, Features: r.Features, Acceptors: r.Acceptors, Clients: r.Clients, Steps: r.Steps, Events: r.Events,
		Simulated: r.Simulated.Seconds(), Hash: fmt.Sprintf("%016x", r.Hash), Faults: len(r.Faults), Counts: r.Counts,
	}
	if f := r.Failure; f != nil {
		j.Failure = &simFailure{Check: f.Check, Message: f.Message, Event: f.Event, At: f.At.Seconds(), Repeat: repeatCommand(o)}
	}
	_ = json.NewEncoder(out).Encode(j)
}

// writeSummary prints the summary of many runs.
func (f *simFlags) writeSummary(out io.Writer, m *sim.Many) {
	if f.json {
		_ = json.NewEncoder(out).Encode(map[string]any{
			"seeds": m.Seeds, "events": m.Events, "simulated_seconds": m.Simulated.Seconds(), "seconds": m.Elapsed.Seconds(),
			"events_per_second": perSecond(m.Events, m.Elapsed), "failures": len(m.Failures), "complete": m.Complete,
		})
		return
	}
	fmt.Fprintf(out, "%s, %s events in %v (%s per second), %v simulated, %s\n",
		terminal.Count(m.Seeds, "seed", "seeds"), terminal.Number(m.Events), m.Elapsed.Round(time.Millisecond),
		terminal.Number(perSecond(m.Events, m.Elapsed)), m.Simulated.Round(time.Second), terminal.Count(len(m.Failures), "failure", "failures"))
}
