package store

import (
	"cmp"
	"fmt"
	"slices"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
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
	for _, s := range o.Stores {
		width = max(width, len(s.Process))
	}
	const columns = "%-12s %-*s %11s %11s %12s  %-14s %s\n"
	l.text(columns, "NODE", width, "PROCESS", "LENGTH", "APPLIED", "LATER VOTES", "PROMISED", "FOLDER")
	for i, n := range o.Nodes {
		length := known(o.Stores[i].Length)
		if folders[i].State().SessionsOnly {
			length = "no list"
		}
		l.text(columns, n.Name, width, o.Stores[i].Process, length, known(n.Applied), terminal.Number(n.Votes), ballotName(n.Ballot.Ballot), n.Dir)
	}
	l.text("\n")
	l.section("stores", agreementLines(o))
	if o.Result != inspect.DoNotAgree {
		l.section("behind", behindLines(o.Stores))
		l.section("list", listLines(o))
		l.section("in flight", flightLines(o.InFlight))
		l.section("note", slices.Concat(o.Copies, o.Caveats))
	}
	l.section("damage", damageLines(folders))
	l.section("next", nextLines(o, folders, dirs, l.voters))
	return cmp.Or(cli.IgnoreClosedOutput(l.textErr), disagreement(o.Difference))
}

// overviewFacts is the field "overview" in JSON. If the stores do not agree, it has only Stores.
type overviewFacts struct {
	Stores   []inspect.Progress `json:"stores"`
	List     *listFacts         `json:"list"`
	InFlight []inspect.Flight   `json:"in_flight"`
	Notes    []string           `json:"notes,omitempty"`
}

type listFacts struct {
	Length uint64      `json:"length"` // as far as these stores prove
	First  uint64      `json:"first"`
	Last   []lastValue `json:"last"`
}

type lastValue struct {
	Index   uint64 `json:"index"`
	Preview string `json:"preview"` // as in the text: quoted, escaped and shortened
}

// overviewJSON prints the overview as a field in the object of "store" or "diff".
func (l *inspection) overviewJSON(folders []*inspect.Folder) error {
	o, err := inspect.Summarize(folders)
	if err != nil {
		return err
	}
	facts := overviewFacts{Stores: o.Stores}
	if o.Result != inspect.DoNotAgree {
		facts.List = &listFacts{Length: o.Length, First: o.First, Last: []lastValue{}}
		for _, c := range o.Last {
			facts.List.Last = append(facts.List.Last, lastValue{Index: *c.Index, Preview: c.Text})
		}
		facts.InFlight = append([]inspect.Flight{}, o.InFlight...)
		facts.Notes = slices.Concat(o.Copies, o.Caveats)
	}
	if len(folders) == 1 {
		return l.object(struct {
			inspect.Store
			Overview overviewFacts `json:"overview"`
		}{folders[0].Store(), facts})
	}
	return cmp.Or(l.object(struct {
		inspect.Difference
		Overview overviewFacts `json:"overview"`
	}{o.Difference, facts}), disagreement(o.Difference))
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
	case o.Result == inspect.Agree && behindLines(o.Stores) != nil:
		text += " on the values that they share"
	}
	found := contradictionLines(o.Difference)
	return append([]string{text}, found[:min(len(found), len(o.Nodes))]...)
}

func behindLines(stores []inspect.Progress) (lines []string) {
	for _, s := range stores {
		if s.Lacks != nil && *s.Lacks > 0 {
			lines = append(lines, fmt.Sprintf("%s lacks %s of the %s in the longest list", s.Name, terminal.Number(*s.Lacks), terminal.Count(*s.Length+*s.Lacks, "value", "values")))
		}
	}
	return lines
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

// isOpen reports whether the stores do not prove a decision.
func isOpen(f inspect.Flight) bool { return f.Verdict != inspect.VerdictDecided }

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
	unknown := count[inspect.VerdictUnknown]
	verdicts := fmt.Sprintf("%s decided, %s open", terminal.Number(decided), terminal.Number(open))
	switch {
	case decided+open == 0:
		verdicts = "all unknown"
	case unknown > 0:
		verdicts += fmt.Sprintf(", %s unknown", terminal.Number(unknown))
	}
	lines := []string{fmt.Sprintf("%s that no store has applied: %s", terminal.Count(decided+open+unknown, "instance", "instances"), verdicts)}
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
	if unknown > 0 {
		lines = append(lines, "unknown: these stores do not show who votes on them, so no majority can be counted")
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

func nextLines(o inspect.Overview, folders []*inspect.Folder, dirs string, voters []protocol.NodeID) (lines []string) {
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
		if voters != nil {
			dirs += " --voters " + idList(voters)
		}
		lines = append(lines, fmt.Sprintf("paxos inspect instance %s %s  (shows its votes and values)", instance, dirs))
	}
	lines = append(lines, verify+"  (reads everything)")
	if len(o.Caveats) == 0 && slices.ContainsFunc(folders, func(f *inspect.Folder) bool { return f.Process() == inspect.ProcessKilled }) {
		lines = append(lines, "start the killed processes again: a kill alone needs no repair")
	}
	return lines
}
