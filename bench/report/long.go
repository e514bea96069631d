package report

import (
	"fmt"
	"path/filepath"
	"slices"

	"paxos/bench/compare"
	"paxos/internal/lab/bench/chart"
	"paxos/internal/sys/newfile"
)

// longRuns returns a row for each long run.
func (r Report) longRuns() string {
	t := newTable("run", "first third: writes/s", "last third: writes/s", "slowest second: writes/s",
		"p99 of the median second, ms", "longest write, ms", "peak anonymous memory, MiB", "peak disk space, GB")
	for _, run := range r.Timelines {
		rates := pointFigures(run, perSecond)
		third := max(len(rates)/3, 1)
		t.row(
			run.String(),
			number(mean(rates[:third])),
			number(mean(rates[len(rates)-third:])),
			number(slices.Min(rates)),
			number(middle(pointFigures(run, p99Milliseconds))),
			milliseconds(run.Max),
			number(slices.Max(pointFigures(run, anonymousMiB))),
			number(slices.Max(pointFigures(run, diskGB))),
		)
	}
	return t.String()
}

func perSecond(p compare.Point) float64       { return p.PerSecond }
func p99Milliseconds(p compare.Point) float64 { return p.P99.Seconds() * 1000 }
func anonymousMiB(p compare.Point) float64    { return float64(p.Anon) / (1 << 20) }
func diskGB(p compare.Point) float64          { return float64(p.Disk) / 1e9 }

func pointFigures(run compare.Timeline, figure func(compare.Point) float64) (all []float64) {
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

// timelinePlots are the plots of the long runs.
var timelinePlots = []struct {
	file, title, unit string
	figure            func(compare.Point) float64
}{
	{file: "long-rate.svg", title: "Writes in each second", unit: "writes/s", figure: perSecond},
	{file: "long-p99.svg", title: "p99 of the writes that ended in each second", unit: "p99, ms", figure: p99Milliseconds},
	{file: "long-memory.svg", title: "Anonymous memory of the three servers together", unit: "MiB", figure: anonymousMiB},
	{file: "long-disk.svg", title: "Disk space of the three servers together", unit: "GB", figure: diskGB},
}

// runColours are the colours of the long runs, in turn.
var runColours = []string{"#1565c0", "#e69f00"}

// writeTimelines draws the long runs into dir, if there are any.
func (r Report) writeTimelines(dir string) error {
	if len(r.Timelines) == 0 {
		return nil
	}
	for _, plot := range timelinePlots {
		var lines []chart.Line
		for i, run := range r.Timelines {
			line := chart.Line{Name: run.String(), Colour: runColours[i%len(runColours)]}
			for n, y := range pointFigures(run, plot.figure) {
				line.Points = append(line.Points, chart.Point{X: float64(n+1) * compare.Interval.Seconds(), Y: y})
			}
			lines = append(lines, line)
		}
		title := fmt.Sprintf("%s: %s", plot.title, r.Timelines[0].Load)
		c := chart.Linear(title, plot.unit, "seconds since the start", lines)
		if err := newfile.Write(filepath.Join(dir, plot.file), c.WriteSVG); err != nil {
			return fmt.Errorf("write a plot: %w", err)
		}
	}
	return nil
}
