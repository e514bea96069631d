package report

import (
	"fmt"
	"slices"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
	"paxos/internal/sys/terminal"
)

// hostLoads returns the selected loads of the condition host, the only one under which readers and crowds are measured.
func (r Report) hostLoads(selected func(load.Op) bool) []measure.Load {
	return slices.DeleteFunc(r.loads(system.OneHost.Name), func(l measure.Load) bool { return !selected(l.Op) })
}

// hostFigure formats a figure of a system under a load, or returns a dash if it was not measured.
func (r Report) hostFigure(name string, l measure.Load, q quantity) string {
	c, ok := r.Find(system.OneHost.Name, name, l)
	if !ok {
		return "-"
	}
	return number(q.of(c))
}

// reads returns the rates of reads, with a row for each system and consistency.
func (r Report) reads() string {
	// Every system has local reads, so these name all columns.
	loads := slices.DeleteFunc(r.hostLoads(load.Op.ReadsEntries), func(l measure.Load) bool { return !l.Local })
	if len(loads) == 0 {
		return ""
	}
	t := newWords("system", "call", "consistency")
	for _, l := range loads {
		t.head = append(t.head, readHead(l))
	}
	for _, s := range r.Systems {
		for _, kind := range []struct {
			call, consistency string
			local             bool
		}{
			{call: s.Reads.Linearizable, consistency: "linearizable"},
			{call: s.Reads.Local, consistency: "may be stale", local: true},
		} {
			if kind.call == "" {
				continue
			}
			row := []string{s.Name, kind.call, kind.consistency}
			for _, l := range loads {
				l.Local = kind.local
				row = append(row, r.hostFigure(s.Name, l, throughput))
			}
			t.row(row...)
		}
	}
	list := r.Conditions[0].List
	return fmt.Sprintf("Requests per second, on a list of %s values of %s bytes:\n\n%s", terminal.Number(list.Entries), terminal.Number(list.Bytes), t)
}

// readHead returns the head of a read's column.
func readHead(l measure.Load) string {
	switch l.Op {
	case load.ReadAny:
		return "any entry"
	case load.ReadNewest:
		return "newest entries"
	}
	return "pages, " + terminal.Count(l.InFlight, "consumer", "consumers")
}

// crowds returns the figures of single writes, with columns for each number of connections.
func (r Report) crowds() string {
	loads := r.hostLoads(func(op load.Op) bool { return op == load.Single })
	if len(loads) == 0 {
		return ""
	}
	t := newTable("system")
	quantities := []quantity{throughput, p99} // the memory would still be that of the earlier loads
	for _, l := range loads {
		for _, q := range quantities {
			t.head = append(t.head, terminal.Count(l.InFlight, "connection", "connections")+": "+q.name)
		}
	}
	for _, s := range r.Systems {
		row := []string{s.Name}
		for _, l := range loads {
			for _, q := range quantities {
				row = append(row, r.hostFigure(s.Name, l, q))
			}
		}
		t.row(row...)
	}
	return t.String()
}

// besideReaders returns the latencies of appends and deliveries, with a row for each system and kind of readers.
func (r Report) besideReaders() string {
	t := newTable("system", "beside", "append: p99, ms", delivery.name, received.name)
	t.words = 2
	for _, s := range r.Systems {
		for _, c := range r.Cells {
			if c.System != s.Name || c.Op != load.Watched {
				continue
			}
			values := "-"
			if c.Watchers+c.Replayers > 0 {
				values = number(c.ReadersPerSecond)
			}
			t.row(c.name(), c.Readers(), milliseconds(c.P99), milliseconds(c.DeliveryP99), values)
		}
	}
	return t.String()
}
