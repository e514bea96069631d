package store

import (
	"cmp"
	"fmt"
	"slices"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/sys/terminal"
)

// maxFlights is the maximum number of lines for the instances in flight, so that the overview fits on a screen.
const maxFlights = 6

// overview prints what some stores show together. dirs is how the user has named them.
func (l *inspection) overview(folders []*inspect.Folder, dirs string) error {
	l.quiet = true
	l.status.Show("comparing the stores")
	o, err := inspect.Summarize(folders)
	if err != nil {
		return err
	}
	width := len("PROCESS")
	for _, f := range folders {
		width = max(width, len(f.Process()))
	}
	const columns = "%-12s %-*s %11s %12s  %-14s %s\n"
	l.text(columns, "NODE", width, "PROCESS", "APPLIED", "LATER VOTES", "PROMISED", "FOLDER")
	for i, n := range o.Nodes {
		l.text(columns, n.Name, width, folders[i].Process(), known(n.Applied), terminal.Number(n.Votes), ballotName(n.Ballot.Ballot), n.Dir)
	}
	l.text("\n")
	l.section("stores", agreementLines(o))
	if o.Result != inspect.DoNotAgree {
		l.section("list", listLines(o))
		l.section("in flight", flightLines(o.InFlight))
		l.section("note", slices.Concat(o.Copies, o.Caveats))
	}
	l.section("damage", damageLines(folders))
	l.section("next", nextLines(o, folders, dirs))
	return cmp.Or(cli.IgnoreClosedOutput(l.textErr), disagreement(o.Difference))
}

func (l *inspection) section(name string, lines []string) {
	for i, line := range lines {
		l.text("%-12s %s\n", nameOnce(i, name), line)
	}
}

func agreementLines(o inspect.Overview) []string {
	text := "they " + string(o.Result)
	switch {
	case len(o.Foreign) > 0: // all other differences follow from that
		return o.Foreign
	case len(o.Nodes) == 1:
		text = "only one, so nothing was compared"
	}
	found := contradictionLines(o.Difference)
	return append([]string{text}, found[:min(len(found), len(o.Nodes))]...)
}

func listLines(o inspect.Overview) []string {
	text := terminal.Count(o.Length, "value", "values")
	if o.Result != inspect.Agree || len(o.Caveats) > 0 || slices.ContainsFunc(o.InFlight, isOpen) {
		text += " as far as these stores prove"
	}
	if o.First > 0 {
		text += fmt.Sprintf(", trimmed below index %d", o.First)
	}
	lines := []string{text}
	for _, c := range o.Last {
		lines = append(lines, fmt.Sprintf("  index %-*d  %s", len(fmt.Sprint(o.Length-1)), *c.Index, c.Text))
	}
	return lines
}

func isOpen(f inspect.Flight) bool { return f.Verdict == inspect.VerdictOpen }

func flightLines(flights []inspect.Flight) []string {
	if len(flights) == 0 {
		return []string{"nothing in these stores"}
	}
	count := map[inspect.Verdict]int{}
	width := 0
	for _, f := range flights {
		count[f.Verdict] += int(f.Last-f.First) + 1
		width = max(width, len(instanceRange(f.First, f.Last)))
	}
	decided := count[inspect.VerdictDecided]
	open := count[inspect.VerdictOpen]
	lines := []string{fmt.Sprintf("%s that no store has applied: %s decided, %s open",
		terminal.Count(decided+open, "instance", "instances"), terminal.Number(decided), terminal.Number(open))}
	for i, f := range flights {
		if i == maxFlights {
			lines = append(lines, fmt.Sprintf("  and more, up to instance %s", flights[len(flights)-1].Last))
			break
		}
		lines = append(lines, fmt.Sprintf("  %-*s  %-7s  %s", width, instanceRange(f.First, f.Last), f.Verdict, f.Values))
	}
	if open > 0 {
		lines = append(lines, "open: these stores show no majority in one ballot; a leader may keep or drop the values")
	}
	return lines
}

// damageLines returns the first damage of each store. The rest is often its consequence, which verify sorts out.
func damageLines(folders []*inspect.Folder) (lines []string) {
	for _, f := range folders {
		if damage := f.Damage(); len(damage) > 0 {
			lines = append(lines, damage[0].String())
		}
	}
	if lines == nil {
		return []string{"none in the parts that were read"}
	}
	return lines
}

func nextLines(o inspect.Overview, folders []*inspect.Folder, dirs string) (lines []string) {
	verify := "paxos inspect verify " + dirs
	switch {
	case len(o.Foreign) > 0:
		return []string{"paxos inspect DIR...  (with the folders of one cluster)"}
	case o.Result == inspect.DoNotAgree:
		return []string{"keep all folders, and see docs/reference/recovery.md", "paxos inspect diff " + dirs + "  (lists the contradictions)"}
	case slices.ContainsFunc(folders, func(f *inspect.Folder) bool { return len(f.Damage()) > 0 }):
		return []string{verify + "  (lists all damage, with the remedy)"}
	}
	if n := len(o.InFlight); n > 0 {
		instance := o.InFlight[n-1].Last
		if i := slices.IndexFunc(o.InFlight, isOpen); i >= 0 {
			instance = o.InFlight[i].First
		}
		lines = append(lines, fmt.Sprintf("paxos inspect instance %s %s  (shows its votes and values)", instance, dirs))
	}
	lines = append(lines, verify+"  (reads everything)")
	if len(o.Caveats) == 0 && slices.ContainsFunc(folders, func(f *inspect.Folder) bool { return f.Process() == inspect.ProcessKilled }) {
		lines = append(lines, "start the killed processes again: a kill alone needs no repair")
	}
	return lines
}
