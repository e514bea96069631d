package report

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"paxos/internal/lab/bench/chart"
	"paxos/internal/lab/bench/load"
	"paxos/internal/sys/newfile"
)

// The colours of the lines. The peers take theirs in turn.
const oursColour, bareColour = "#1565c0", "#8d99ae"

var peerColours = []string{"#c62828", "#e69f00", "#00897b", "#6a1b9a", "#7b4a3a", "#d81bc0", "#7cb800"}

// WritePlots draws into dir, which it creates if needed: the latency of the open loops of writes
// as CONDITION-p50.svg and CONDITION-p99.svg, and the long runs as long-FIGURE.svg.
func (r Report) WritePlots(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, c := range r.Conditions {
		for name, q := range map[string]quantity{"p50": p50, "p99": p99} {
			lines := r.lines(c.Name, q)
			if len(lines) == 0 {
				continue
			}
			title := fmt.Sprintf("%s: %s of a write against load. A line ends at the last rate that its system sustains", c.Name, name)
			plot := chart.LogLog(title, q.name, "random arrivals per second", lines)
			if err := newfile.Write(filepath.Join(dir, c.Name+"-"+name+".svg"), plot.WriteSVG); err != nil {
				return fmt.Errorf("write a plot: %w", err)
			}
		}
	}
	return r.writeTimelines(dir)
}

// lines returns a line for each system, with the rates that it sustained. Libraries are dashed.
func (r Report) lines(condition string, q quantity) (lines []chart.Line) {
	peers := 0
	for _, s := range r.Systems {
		line := chart.Line{Name: s.Name + " (server)", Colour: oursColour, Dashed: !s.Server}
		if !s.Server {
			line.Name = s.Name + " (in process)"
		}
		switch {
		case s.Bare:
			line.Colour = bareColour
		case !s.Ours:
			line.Colour = peerColours[peers%len(peerColours)]
			peers++
		}
		for _, c := range r.Cells {
			if c.Condition == condition && c.System == s.Name && c.Op == load.Write && c.Rate > 0 && !c.Overloaded {
				line.Points = append(line.Points, chart.Point{X: float64(c.Rate), Y: q.of(c)})
			}
		}
		if len(line.Points) > 0 {
			slices.SortFunc(line.Points, func(a, b chart.Point) int { return cmp.Compare(a.X, b.X) })
			lines = append(lines, line)
		}
	}
	return lines
}
