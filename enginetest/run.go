package enginetest

import (
	"context"
	"flag"
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/sim"
)

var (
	runs = flag.Uint64("enginetest.runs", 20, "number of simulated clusters")
	seed = flag.Uint64("enginetest.seed", 0, "simulate only the cluster with this `seed`")
)

// minimiseRuns is the maximum number of runs that shorten a failed one.
var minimiseRuns = 100

// Machine describes a state machine and its commands.
type Machine = sim.Machine

const (
	steps        = 5000 // events with faults per run
	minimiseTime = 20 * time.Second
)

// Run simulates clusters of the machine. The test fails if a machine behaves
// differently from its model.
func Run(t testing.TB, m Machine) {
	t.Helper()
	o := sim.ManyOptions{Run: sim.Options{Steps: steps, Machine: &m}, From: 1, To: *runs, Workers: runtime.GOMAXPROCS(0)}
	if *seed > 0 {
		o.From, o.To = *seed, *seed
	}
	many := sim.RunMany(t.Context(), o)
	failed := many.First()
	if failed == nil {
		if err := checkDirectly(t, m); err != nil {
			t.Error(err)
		}
		return
	}
	ctx, cancel := context.WithTimeout(t.Context(), minimiseTime)
	defer cancel()
	o.Run.Seed = failed.Seed
	t.Error(report(t.Name(), failed.Seed, sim.Minimise(ctx, o.Run, failed, minimiseRuns, nil).Result))
}

// mostCommands is the maximum number of commands in a report.
const mostCommands = 20

// report describes a failed run: the failure, how to repeat it, the faults, and the last commands.
func report(test string, seed uint64, r *sim.Result) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\nTo repeat this: go test -run '^%s$' -enginetest.seed %d\n", r.Failure.Message, pattern(test), seed)
	fmt.Fprintf(&b, "\nThe shortest run found has %d servers", r.Acceptors)
	separator := " and these faults:\n"
	for _, f := range r.Faults {
		if !f.Left && f.Target != "" {
			fmt.Fprintf(&b, "%s  %8v %s %s\n", separator, f.At.Round(time.Millisecond), f.Target, strings.TrimPrefix(f.What, f.Target+" "))
			separator = ""
		}
	}
	if separator != "" {
		b.WriteString(" and no faults.\n")
	}
	first := max(len(r.Applied)-mostCommands, 0)
	b.WriteString("\nThe last commands, with the model's results:\n")
	for i, a := range r.Applied[first:] {
		fmt.Fprintf(&b, "  %8d %q: %s\n", first+i, a.Command, a.Result)
	}
	return b.String()
}

// pattern returns the argument of -run for a test or a subtest.
func pattern(test string) string { return strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") }
