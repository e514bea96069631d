package report

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"paxos/internal/bench/chart"
	"paxos/internal/sys/newfile"
)

// quantity is a figure that is plotted over the number of operations in flight.
type quantity struct {
	file, title, unit string
	of                func(Cell) float64
}

var quantities = []quantity{
	{"throughput", "Durable operations per second", "operations/s", func(c Cell) float64 { return c.PerSecond }},
	{"cpu", "CPU time of all processes for a million operations", "seconds", func(c Cell) float64 { return c.CPU }},
	{"memory", "Peak resident memory of the replicas together", "MiB", func(c Cell) float64 { return c.RSS / (1 << 20) }},
	{"latency-p50", "Latency, p50", "ms", func(c Cell) float64 { return c.P50.Seconds() * 1000 }},
	{"latency-p99", "Latency, p99", "ms", func(c Cell) float64 { return c.P99.Seconds() * 1000 }},
}

// WritePlots draws the plots of the report into dir, which it creates if needed.
func (r Report) WritePlots(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, f := range quantities {
		if err := newfile.Write(filepath.Join(dir, f.file+".svg"), r.plot(f).WriteSVG); err != nil {
			return fmt.Errorf("write a plot: %w", err)
		}
	}
	return nil
}

// plot draws a quantity of every system, for the middle one of the payload sizes.
func (r Report) plot(f quantity) *chart.Chart {
	var payloads []int
	for _, c := range r.Cells {
		if !slices.Contains(payloads, c.Payload) {
			payloads = append(payloads, c.Payload)
		}
	}
	payload := payloads[len(payloads)/2]
	var lines []chart.Line
	for _, s := range r.Systems {
		line := chart.Line{Name: s.Name, Dashed: !s.Ours}
		for _, c := range r.Cells {
			if c.System == s.Name && c.Payload == payload {
				line.Points = append(line.Points, chart.Point{X: float64(c.InFlight), Y: f.of(c)})
			}
		}
		lines = append(lines, line)
	}
	return chart.LogLog(fmt.Sprintf("%s, %d bytes; peers are dashed", f.title, payload), f.unit, "operations in flight", lines)
}
