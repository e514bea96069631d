package report

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"paxos/internal/lab/bench/chart"
	"paxos/internal/lab/bench/load"
	"paxos/internal/sys/system"
)

// systemColours gives each system the same colour in every plot: blue or green for ours, warm colours for the peers.
var systemColours = map[string]string{
	"paxos-servers":      "#1565c0",
	"paxos-roles-udp":    "#00a087",
	"nats":               "#c62828",
	"etcd":               "#e69f00",
	"paxos-engine":       "#0091ea",
	"paxos-engine-large": "#1a237e",
	"paxos-roles":        "#2e7d32",
	"raft-wal":           "#f4511e",
	"raft-boltdb":        "#7b4a3a",
	"dragonboat":         "#f06eaa",
	"dragonboat-tan":     "#8e24aa",
	"etcd-embedded":      "#c0b000",
	"bare":               "#8d99ae",
}

// WritePlots draws into dir, which it creates if needed: the latency of the open loops of writes as
// CONDITION-CLASS-p50.svg and CONDITION-CLASS-p99.svg, and the long runs as long-FIGURE.svg.
// CLASS is servers or libraries, whose latencies are not comparable.
func (r Report) WritePlots(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, c := range r.Conditions {
		for class, server := range map[string]bool{"servers": true, "libraries": false} {
			for name, q := range map[string]quantity{"p50": p50, "p99": p99} {
				lines := r.lines(c.Name, server, q)
				if len(lines) == 0 {
					continue
				}
				title := fmt.Sprintf("%s, %s: %s of a write against load. A line ends at the last rate that its system sustains", c.Name, class, name)
				plot := chart.LogLog(title, q.name, "random arrivals per second", lines)
				if err := system.WriteFile(filepath.Join(dir, c.Name+"-"+class+"-"+name+".svg"), plot.WriteSVG); err != nil {
					return fmt.Errorf("write a plot: %w", err)
				}
			}
		}
	}
	return r.writeTimelines(dir)
}

// lines returns a line for each server or for each library, with the rates that it sustained.
func (r Report) lines(condition string, server bool, q quantity) (lines []chart.Line) {
	for _, s := range r.Systems {
		if s.Server != server {
			continue
		}
		// A report from another version can name a system that has no colour.
		line := chart.Line{Name: s.Name, Colour: cmp.Or(systemColours[s.Name], "#000")}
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
