package sim

import (
	"context"
	"fmt"
	"slices"
)

// Minimised is the smallest run found that fails the same check as the original.
type Minimised struct {
	Options Options // of the run
	Result  *Result
	Runs    int // number of runs tried
}

// Minimise searches for a smaller run that fails the same check as the failed run of o: with fewer
// steps, fewer kinds of fault, and fewer scheduled faults (delta debugging, Zeller and Hildebrandt
// 2002). It tries at most maxRuns runs, and none after ctx has ended. report, if not nil, is called
// with a description of each improvement.
func Minimise(ctx context.Context, o Options, failed *Result, maxRuns int, report func(what string)) Minimised {
	m := newMinimiser(o, failed, maxRuns, report, Run)
	m.ctx = ctx
	if m.check != checkBlocked { // each attempt would take viewPatience
		m.all()
	}
	return m.best
}

// minimiser keeps the smallest failing run.
type minimiser struct {
	ctx    context.Context
	best   Minimised
	check  string
	left   int
	report func(string)
	run    func(Options) *Result
}

func newMinimiser(o Options, failed *Result, maxRuns int, report func(string), run func(Options) *Result) *minimiser {
	if report == nil {
		report = func(string) {}
	}
	o.Trace = nil
	return &minimiser{
		ctx:  context.Background(),
		best: Minimised{Options: o, Result: failed}, check: failed.Failure.Check,
		left: maxRuns, report: report, run: run,
	}
}

// all repeats until there is no further improvement: fewer faults may allow fewer
// steps, and vice versa.
func (m *minimiser) all() {
	for smaller := true; smaller && m.left > 0; {
		before := m.size()
		m.fewerSteps()
		m.fewerKinds()
		// large parts of the schedule first
		for size := len(m.kept()); size > 0; size /= 2 {
			m.leaveOut(size)
		}
		smaller = m.size() < before
	}
}

// size is the quantity to minimise.
func (m *minimiser) size() int {
	return m.best.Options.steps() + 100*len(m.kept()) + 1000*len(m.kinds())
}

// fails tries a run, and keeps it if it fails the same check.
func (m *minimiser) fails(o Options) bool {
	if m.ctx.Err() != nil {
		m.left = 0
	}
	if m.left == 0 {
		return false
	}
	m.left--
	m.best.Runs++
	r := m.run(o)
	if r.Failure == nil || r.Failure.Check != m.check {
		return false
	}
	m.best.Options, m.best.Result = o, r
	m.report(fmt.Sprintf("%d steps, %d kinds of fault, %d faults", o.steps(), len(m.kinds()), len(m.kept())))
	return true
}

// fewerSteps ends the faults at the failure, or earlier.
func (m *minimiser) fewerSteps() {
	o := m.best.Options
	if at := m.best.Result.Failure.Event; at > 0 && at < o.steps() {
		o.Steps = at
		m.fails(o)
	}
	for m.left > 0 {
		o = m.best.Options
		if o.Steps = o.steps() / 2; o.Steps == 0 || !m.fails(o) {
			return
		}
	}
}

// kinds returns the allowed kinds of fault.
func (m *minimiser) kinds() []string {
	if o := m.best.Options; o.Faults != nil {
		return o.Faults
	}
	return FaultKinds()
}

// fewerKinds removes the kinds of fault that are not needed: first all at once, then one at a time.
func (m *minimiser) fewerKinds() {
	o := m.best.Options
	if o.Faults = []string{}; len(m.kinds()) > 0 && m.fails(o) {
		return
	}
	for _, kind := range slices.Clone(m.kinds()) {
		o := m.best.Options
		o.Faults = slices.DeleteFunc(slices.Clone(m.kinds()), func(k string) bool { return k == kind })
		m.fails(o)
	}
}

// kept returns the numbers of the scheduled faults that are not left out.
func (m *minimiser) kept() []int {
	var kept []int
	for _, f := range m.best.Result.Faults {
		if !slices.Contains(m.best.Options.Without, f.Number) {
			kept = append(kept, f.Number)
		}
	}
	return kept
}

// leaveOut tries to leave out groups of size consecutive faults, starting with the
// last ones, which most likely came after the failure.
func (m *minimiser) leaveOut(size int) {
	kept := m.kept()
	for end := len(kept); end > 0 && m.left > 0; end -= size {
		o := m.best.Options
		o.Without = append(slices.Clone(o.Without), kept[max(end-size, 0):end]...)
		slices.Sort(o.Without)
		o.Without = slices.Compact(o.Without)
		m.fails(o)
	}
}
