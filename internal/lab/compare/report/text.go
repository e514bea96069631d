package report

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/sys/terminal"
)

// WriteText writes all figures as Markdown.
func (r Report) WriteText(w io.Writer) error {
	parts := []string{r.setup(), r.systems(), r.cells(), r.singleWrites(), r.failOvers(), r.reads(), r.crowds(), r.besideReaders(), r.catchUps(), r.bulkTasks(), r.longRuns(), r.stalls(), r.logs(), r.clients(), r.idle()}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	_, err := io.WriteString(w, strings.Join(parts, "\n"))
	return err
}

// setup describes the machine and the conditions.
func (r Report) setup() string {
	t := newTable("condition", "round trip, ms", "fdatasync, ms", "TCP", "phase, ms", "warm-up, ms", "CPU time withheld by the hypervisor")
	delayedBy := ""
	for _, c := range r.Conditions {
		t.row(c.Name, milliseconds(c.RoundTripP50), milliseconds(c.FsyncP50), c.Congestion, milliseconds(c.Phase), milliseconds(c.Warmup), fmt.Sprintf("%.0f %%", 100*c.Stolen))
		if c.DelayedBy != "" {
			delayedBy = " Packets were delayed by " + c.DelayedBy + "."
		}
	}
	return fmt.Sprintf("Measured on %s with %d CPUs.%s%s\n\n%s", r.Started.Format(time.DateOnly), r.CPUs, r.rounds(), delayedBy, t)
}

// rounds returns a sentence with the numbers of rounds, or nothing if there were none.
func (r Report) rounds() string {
	if len(r.Cells) == 0 {
		return ""
	}
	byRounds := func(a, b Cell) int { return a.Rounds - b.Rounds }
	most := slices.MaxFunc(r.Cells, byRounds).Rounds
	if least := slices.MinFunc(r.Cells, byRounds).Rounds; least < most {
		return fmt.Sprintf(" Rounds: %d, and %d for random arrivals.", most, least)
	}
	return fmt.Sprintf(" Rounds: %d.", most)
}

// systems describes each system.
func (r Report) systems() string {
	t := newWords("system", "what runs", "load from", "phases repeated")
	for _, s := range r.Systems {
		from := "inside the system's process"
		if s.Server {
			from = "a client process"
		}
		t.row(s.Name, s.What, from, fmt.Sprint(s.Again))
	}
	return t.String()
}

// failOvers reports how long each system was without a leader after a kill.
func (r Report) failOvers() string {
	t := newTable("system", "fail-over, ms", "shortest", "longest", "kills")
	for _, s := range r.Systems {
		if all := s.FailOvers; len(all) > 0 {
			t.row(s.Name, milliseconds(stats.Median(all)), milliseconds(slices.Min(all)), milliseconds(slices.Max(all)), fmt.Sprint(len(all)))
		}
	}
	return t.String()
}

// cells returns a table for each condition and load.
func (r Report) cells() string {
	counted := slices.ContainsFunc(r.Cells, func(c Cell) bool { return c.Fsyncs > 0 })
	var tables []string
	for _, condition := range r.Conditions {
		for _, l := range r.loads(condition.Name) {
			t := newTable("system", "per second", "slowest round", "fastest round", "of best peer")
			if l.LogStep == "" && l.Language == "" { // a log alone has only a rate, and clients have a table of their own
				t.head = append(t.head, "p50, ms", "p99, ms", "max, ms", "CPU", "memory", "written")
			}
			if counted {
				t.head = append(t.head, "syncs")
			}
			for _, c := range r.Cells {
				if c.Condition == condition.Name && c.Load == l {
					t.row(c.row()[:len(t.head)]...)
				}
			}
			tables = append(tables, fmt.Sprintf("### %s: %s\n\n%s", condition.Name, l, t))
		}
	}
	return strings.Join(tables, "\n")
}

// name returns the name of the cell's system, with a note if it was overloaded.
func (c Cell) name() string {
	if c.Overloaded {
		return c.System + " (overloaded)"
	}
	return c.System
}

func (c Cell) row() []string {
	return []string{
		c.name(), number(c.PerSecond), number(c.Least), number(c.Most), ratio(c.Ratio),
		milliseconds(c.P50), milliseconds(c.P99), milliseconds(c.Max),
		number(c.CPU), number(c.RSS / (1 << 20)), fmt.Sprintf("%.2f", c.Written), fmt.Sprintf("%.3g", c.Fsyncs),
	}
}

// ratio formats a quotient, or returns a dash if one of its terms was not measured.
func ratio(x float64) string {
	if x == 0 || math.IsInf(x, 0) || math.IsNaN(x) {
		return "-"
	}
	return fmt.Sprintf("%.2f", x)
}

// measured formats a figure, or returns a dash for 0, which stands for one that was not measured.
func measured(x float64) string {
	if x == 0 {
		return "-"
	}
	return number(x)
}

func inMilliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

func milliseconds(d time.Duration) string { return number(inMilliseconds(d)) }

// number formats x with three significant digits, but without an exponent.
func number(x float64) string {
	rounded, _ := strconv.ParseFloat(fmt.Sprintf("%.3g", x), 64)
	if rounded >= 1000 {
		return terminal.Number(int(rounded))
	}
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}
