package report

import (
	"fmt"

	"paxos/bench/compare"
	"paxos/bench/system"
	"paxos/internal/sys/terminal"
)

// quantity is a figure of a cell.
type quantity struct {
	name       string
	of         func(Cell) float64
	moreIsGood bool
}

var (
	throughput = quantity{name: "writes/s", of: func(c Cell) float64 { return c.PerSecond }, moreIsGood: true}
	p50        = quantity{name: "p50, ms", of: func(c Cell) float64 { return c.P50.Seconds() * 1000 }}
	p99        = quantity{name: "p99, ms", of: func(c Cell) float64 { return c.P99.Seconds() * 1000 }}
	cpu        = quantity{name: "CPU s per million", of: func(c Cell) float64 { return c.CPU }}
	memory     = quantity{name: "memory, MiB", of: func(c Cell) float64 { return c.RSS / (1 << 20) }}
)

// worse returns the factor by which a is worse than b.
func (q quantity) worse(a, b Cell) float64 {
	if q.moreIsGood {
		return q.of(b) / q.of(a)
	}
	return q.of(a) / q.of(b)
}

// headline returns the quantity that matters under a load.
func headline(l compare.Load) quantity {
	if l.InFlight > 1 {
		return throughput
	}
	return p50
}

// summary returns the closed loops of a condition, with a column for each load.
func (r Report) summary(condition string) string {
	t := newTable("system")
	var loads []compare.Load
	for _, l := range r.loads(condition) {
		if l.Rate > 0 {
			continue
		}
		head := fmt.Sprintf("%s × %s B", terminal.Number(l.InFlight), terminal.Number(l.Payload))
		if l.At == system.Follower {
			head += " at a follower"
		}
		loads, t.head = append(loads, l), append(t.head, head+": "+headline(l).name)
	}
	for i, s := range r.Systems {
		if i == 0 || s.Server != r.Systems[i-1].Server {
			heading := make([]string, len(t.head))
			heading[0] = "*libraries, in process*"
			if s.Server {
				heading[0] = "*servers*"
			}
			t.row(heading...)
		}
		row := []string{s.Name}
		for _, l := range loads {
			figure := "-"
			if c, ok := r.Find(condition, s.Name, l); ok {
				figure = number(headline(l).of(c))
			}
			row = append(row, figure)
		}
		t.row(row...)
	}
	return t.String()
}

// margin is the factor below which a difference is within the noise of the measurement.
const margin = 1.1

// losses lists where a system of this project is worse than the best peer of its class.
// CPU time and memory are compared at full load, under the first condition.
func (r Report) losses() string {
	t := newTable("system", "condition", "load", "figure", "best peer", "ours", "theirs")
	t.words = 5
	for _, s := range r.Systems {
		for _, c := range r.Cells {
			if !c.Ours || c.System != s.Name {
				continue
			}
			compared := []quantity{headline(c.Load)}
			if c.InFlight > 1 && c.At == system.Leader && c.Condition == r.Conditions[0].Name {
				compared = append(compared, cpu, memory)
			}
			for _, q := range compared {
				best, ok := r.bestPeer(c, q)
				if !ok || !c.Overloaded && q.worse(c, best) <= margin {
					continue
				}
				ours := number(q.of(c))
				if c.Overloaded {
					ours = "overloaded"
				}
				t.row(c.System, c.Condition, c.Load.String(), q.name, best.System, ours, number(q.of(best)))
			}
		}
	}
	if len(t.rows) == 0 {
		return "No peer was better in this run.\n"
	}
	return t.String()
}
