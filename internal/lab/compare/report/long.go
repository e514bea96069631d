package report

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/lab/bench/chart"
	"paxos/internal/lab/compare/measure"
	"paxos/internal/sys/system"
)

// longRuns returns a row for each long run.
func (r Report) longRuns() string {
	t := newTable("run", "seconds", "first third: writes/s", "last third: writes/s", "slowest second: writes/s",
		"p99 of the median second, ms", "peak anonymous memory, MiB", "peak disk space, GB")
	for _, run := range r.Timelines {
		rates := pointFigures(run, perSecond)
		third := max(len(rates)/3, 1)
		t.row(
			run.String(),
			fmt.Sprint(len(rates)),
			number(mean(rates[:third])),
			number(mean(rates[len(rates)-third:])),
			number(slices.Min(rates)),
			number(stats.Median(pointFigures(run, p99Milliseconds))),
			number(slices.Max(pointFigures(run, anonymousMiB))),
			number(slices.Max(pointFigures(run, diskGB))),
		)
	}
	return t.String()
}

// stalls returns a row for the longest write of each long run, with the delays of the machine at that time.
func (r Report) stalls() string {
	t := newTable("run", "likely cause", "longest write, ms", "ended in second", "extra withheld CPU time, ms", "timer late, ms", "slowest sync, ms")
	t.words = 2
	for _, run := range r.Timelines {
		writes := pointFigures(run, longestWrite)
		last := slices.Index(writes, slices.Max(writes))
		d := delaysDuring(run, last)
		if d == (measure.Delays{}) {
			t.row(run.String(), "not recorded", milliseconds(run.Max), "-", "-", "-", "-")
			continue
		}
		write := run.Points[last].Max
		t.row(run.String(), cause(write, d, r.CPUs), milliseconds(write), fmt.Sprint(last+1), milliseconds(d.Withheld), milliseconds(d.Late), milliseconds(d.Sync))
	}
	return t.String()
}

// delaysDuring returns the delays of the intervals that the longest write of the point last can have spanned.
func delaysDuring(run measure.Timeline, last int) (d measure.Delays) {
	// A busy hypervisor withholds time in every second. Only the excess can explain why one write stands out.
	usual := stats.Median(pointFigures(run, func(p measure.Point) time.Duration { return p.Withheld }))
	// The write may have ended at the very start of its interval, so its length is rounded up.
	earlier := int((run.Points[last].Max + measure.Interval - 1) / measure.Interval)
	for _, p := range run.Points[max(last-earlier, 0) : last+1] {
		d.Withheld += max(p.Withheld-usual, 0)
		d.Late = max(d.Late, p.Late)
		d.Sync = max(d.Sync, p.Sync)
	}
	return d
}

// cause names the first delay that covers at least half of a write's time.
// The order matters: withheld time also makes the timer late, and a pause also slows a sync.
func cause(write time.Duration, d measure.Delays, cpus int) string {
	switch {
	case 2*d.Withheld >= time.Duration(cpus)*write: // it is the sum of all processors
		return "the hypervisor"
	case 2*d.Late >= write:
		return "a pause of the machine"
	case 2*d.Sync >= write:
		return "the disk"
	}
	return "the servers"
}

func perSecond(p measure.Point) float64       { return p.PerSecond }
func p99Milliseconds(p measure.Point) float64 { return p.P99.Seconds() * 1000 }
func longestWrite(p measure.Point) float64    { return inMilliseconds(p.Max) }
func slowestSync(p measure.Point) float64     { return inMilliseconds(p.Sync) }
func withheld(p measure.Point) float64        { return inMilliseconds(p.Withheld) }
func anonymousMiB(p measure.Point) float64    { return float64(p.Anon) / (1 << 20) }
func diskGB(p measure.Point) float64          { return float64(p.Disk) / 1e9 }

func pointFigures[T any](run measure.Timeline, figure func(measure.Point) T) (all []T) {
	for _, p := range run.Points {
		all = append(all, figure(p))
	}
	return all
}

func mean(all []float64) float64 {
	sum := 0.0
	for _, x := range all {
		sum += x
	}
	return sum / float64(len(all))
}

// curve is a line that a plot has for each run. suffix follows the run's name in the legend.
type curve struct {
	suffix string
	figure func(measure.Point) float64
}

// timelinePlots are the plots of the long runs.
var timelinePlots = []struct {
	file, title, unit string
	curves            []curve
}{
	{file: "long-rate.svg", title: "Writes in each second", unit: "writes/s", curves: []curve{{figure: perSecond}}},
	{file: "long-p99.svg", title: "p99 of the writes that ended in each second", unit: "p99, ms", curves: []curve{{figure: p99Milliseconds}}},
	{file: "long-memory.svg", title: "Anonymous memory of the three servers together", unit: "MiB", curves: []curve{{figure: anonymousMiB}}},
	{file: "long-disk.svg", title: "Disk space of the three servers together", unit: "GB", curves: []curve{{figure: diskGB}}},
	{file: "long-stalls.svg", title: "Longest write, slowest sync and withheld CPU time in each second", unit: "ms",
		curves: []curve{{suffix: ": write", figure: longestWrite}, {suffix: ": sync", figure: slowestSync}, {suffix: ": withheld", figure: withheld}}},
}

// runColours are the colours of the long runs, in turn, for each curve of a plot.
var runColours = [][]string{{"#1565c0", "#e69f00"}, {"#00a087", "#c62828"}, {"#8d99ae", "#7b4a3a"}}

// writeTimelines draws the long runs into dir, if there are any.
func (r Report) writeTimelines(dir string) error {
	if len(r.Timelines) == 0 {
		return nil
	}
	for _, plot := range timelinePlots {
		if slices.Max(pointFigures(r.Timelines[0], plot.curves[0].figure)) == 0 {
			continue // the report does not record the figure
		}
		var lines []chart.Line
		for i, run := range r.Timelines {
			for k, c := range plot.curves {
				line := chart.Line{Name: run.String() + c.suffix, Colour: runColours[k][i%len(runColours[k])]}
				for n, y := range pointFigures(run, c.figure) {
					line.Points = append(line.Points, chart.Point{X: float64(n+1) * measure.Interval.Seconds(), Y: y})
				}
				lines = append(lines, line)
			}
		}
		title := fmt.Sprintf("%s: %s", plot.title, r.Timelines[0].Load)
		c := chart.Linear(title, plot.unit, "seconds since the start", lines)
		if err := system.WriteFile(filepath.Join(dir, plot.file), c.WriteSVG); err != nil {
			return fmt.Errorf("write a plot: %w", err)
		}
	}
	return nil
}
