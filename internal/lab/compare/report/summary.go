package report

import (
	"fmt"
	"slices"

	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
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
	p50        = quantity{name: "p50, ms", of: func(c Cell) float64 { return inMilliseconds(c.P50) }}
	p99        = quantity{name: "p99, ms", of: func(c Cell) float64 { return inMilliseconds(c.P99) }}
	cpu        = quantity{name: "CPU s per million", of: func(c Cell) float64 { return c.CPU }}
	memory     = quantity{name: "memory, MiB", of: func(c Cell) float64 { return c.RSS / (1 << 20) }}

	requests = quantity{name: "requests/s", of: throughput.of, moreIsGood: true}
	delivery = quantity{name: "delivery: p99, ms", of: func(c Cell) float64 { return inMilliseconds(c.DeliveryP99) }}
	received = quantity{name: "values/s to the readers", of: func(c Cell) float64 { return c.ReadersPerSecond }, moreIsGood: true}

	logRecords   = quantity{name: "records/s", of: throughput.of, moreIsGood: true}
	clientValues = quantity{name: "values/s", of: throughput.of, moreIsGood: true}
)

// headline returns the quantity that matters under a load.
func headline(l measure.Load) quantity {
	if l.LogStep != "" {
		return logRecords
	}
	if l.Language != "" {
		return clientValues
	}
	if l.Op.ReadsEntries() {
		return requests
	}
	if l.InFlight > 1 {
		return throughput
	}
	return p50
}

// summary returns the closed loops of a condition, with a column for each load.
func (r Report) summary(condition string) string {
	t := newTable("system")
	var loads []measure.Load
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
	return r.bySystem(t, func(name string) (row []string) {
		for _, l := range loads {
			row = append(row, r.figure(condition, name, l, headline(l)))
		}
		return row
	})
}

// singleWrites returns the results of one write of 64 bytes in flight, under each condition.
// It omits the rate where packets are delayed: a phase there has too few writes for a precise one.
func (r Report) singleWrites() string {
	single := measure.Load{Payload: 64, InFlight: 1}
	if !slices.ContainsFunc(r.Cells, func(c Cell) bool { return c.Load == single }) {
		return ""
	}
	t := newTable("system")
	for _, c := range r.Conditions {
		t.head = append(t.head, c.Name+": "+p50.name)
		if c.RoundTrip == 0 {
			t.head = append(t.head, c.Name+": "+throughput.name)
		}
	}
	return r.bySystem(t, func(name string) (row []string) {
		for _, c := range r.Conditions {
			row = append(row, r.figure(c.Name, name, single, p50))
			if c.RoundTrip == 0 {
				row = append(row, r.figure(c.Name, name, single, throughput))
			}
		}
		return row
	})
}

// figure formats a quantity of a cell, or returns a dash if there is no such cell.
func (r Report) figure(condition, system string, l measure.Load, q quantity) string {
	if c, ok := r.Find(condition, system, l); ok {
		return number(q.of(c))
	}
	return "-"
}

// bySystem returns a table with the figures of each system, under the heading of its class.
func (r Report) bySystem(t *table, figures func(system string) []string) string {
	for i, s := range r.Systems {
		if i == 0 || s.Server != r.Systems[i-1].Server {
			heading := make([]string, len(t.head))
			heading[0] = "*libraries, in process*"
			if s.Server {
				heading[0] = "*servers*"
			}
			t.row(heading...)
		}
		t.row(append([]string{s.Name}, figures(s.Name)...)...)
	}
	return t.String()
}
