package store

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
)

func newInspectDiff(f inspectFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "diff DIR [DIR...]",
		Short: "Compare the stores of several nodes",
		Long: `Compare the stores of several nodes, and show which are behind.

Compares the common part of the lists and prints the first difference; the heads of
checkpoints at the same instance; and the votes above the checkpoints, because a ballot
has only one value for an instance. A DIR may also contain the folders of several nodes.
Being behind is not a contradiction. Unreadable parts are not compared, and a note names
the entries that a running node has trimmed before they were compared.`,
		Example: `  paxos inspect diff paxos-data/server-1 paxos-data/server-2 paxos-data/server-3
  paxos inspect diff paxos-data`,
		Annotations: exitsOfInspect().
			With(cli.ExitFailed, "the stores contradict each other, or one keeps changing").
			With(cli.ExitCorrupt, "damage found, and the readable parts do not contradict each other"),
		Args: cobra.MinimumNArgs(1),
	}
	cmd.RunE = cli.Action(f.diff)
	f.registerForCluster(cmd)
	return cmd
}

func (f *inspectFlags) diff(cmd *cobra.Command, args []string) error {
	return f.withFolders(cmd, args, func(l *inspection, folders []*inspect.Folder) error {
		if len(folders) < 2 {
			return cli.Fail(cli.ExitUsage, errors.New("want at least two folders, or one that contains the folders of several nodes"))
		}
		d, err := inspect.Diff(folders)
		if err != nil {
			return err
		}
		return l.difference(d)
	})
}

// withFolders opens the stores in some folders, calls show, and reports at the end whether anything was damaged.
func (f *inspectFlags) withFolders(cmd *cobra.Command, dirs []string, show func(*inspection, []*inspect.Folder) error) error {
	l := f.begin(cmd)
	for _, id := range f.voters {
		if id < 1 || id > math.MaxInt32 {
			return cli.Fail(cli.ExitUsage, fmt.Errorf("--voters: %d is not an id; want the ids of all voters, as in --voters 1,2,3", id))
		}
		l.voters = append(l.voters, protocol.NodeID(id))
	}
	var folders []*inspect.Folder
	defer func() {
		for _, folder := range folders {
			_ = folder.Close() // nothing was written
		}
	}()
	for _, dir := range storesIn(dirs) {
		folder, err := l.open(dir)
		if err != nil {
			return err
		}
		folders = append(folders, folder)
	}
	err := show(l, folders)
	if errors.Is(err, inspect.ErrVoters) {
		err = cli.Fail(cli.ExitUsage, err)
	}
	return l.end(err)
}

// storesIn replaces each folder that only holds the folders of nodes by those folders.
func storesIn(dirs []string) (all []string) {
	for _, dir := range dirs {
		if stores := inspect.Stores(dir); len(stores) > 0 {
			all = append(all, stores...)
		} else {
			all = append(all, dir)
		}
	}
	return all
}

const diffColumns = "%-12s %12v %14v %10v %8v  %-18s %s\n"

func (l *inspection) difference(d inspect.Difference) error {
	if l.json {
		return cmp.Or(l.object(d), disagreement(d))
	}
	l.text(diffColumns, "NODE", "APPLIED", "LENGTH", "BEHIND", "VOTES", "PROMISED", "FOLDER")
	for _, n := range d.Nodes {
		l.text(diffColumns, n.Name, known(n.Applied), known(n.Length), known(n.Behind), n.Votes, ballotName(n.Ballot.Ballot), n.Dir+": "+n.How)
	}
	return cmp.Or(l.contradictions(d), disagreement(d))
}

// known formats a number, or returns "?" if it could not be read.
func known[T ~uint64](n *T) string {
	if n == nil {
		return "?"
	}
	return terminal.Number(*n)
}

func contradictionLines(d inspect.Difference) []string {
	lines := append(d.Foreign, d.Heads...)
	if x := d.Lists; x != nil {
		lines = append(lines, fmt.Sprintf("the lists first differ at index %d: %s has %s, %s has %s", x.Index, x.A, plainText(x.AHas), x.B, plainText(x.BHas)))
	}
	for _, v := range d.Votes {
		lines = append(lines, fmt.Sprintf("rule 3 violated: in ballot %s, %s and %s voted for different values for instance %s", v.Ballot, v.A, v.B, v.Instance))
	}
	return lines
}

func (l *inspection) contradictions(d inspect.Difference) error {
	for _, line := range contradictionLines(d) {
		l.text("DIFFERENT: %s\n", line)
	}
	for _, line := range d.Copies {
		l.text("note: %s\n", line)
	}
	for _, n := range d.Nodes {
		for _, reason := range n.Unknown {
			l.text("note: %s: %s\n", n.Name, reason)
		}
	}
	if d.Result == inspect.DoNotAgree {
		return l.print("") // an interrupt or an error of the output comes before the result
	}
	return l.print("they %s; %s\n", d.Result, openVotes(d))
}

// openVotes describes the votes above the lists.
func openVotes(d inspect.Difference) string {
	text := fmt.Sprintf("votes above the lists: %s", terminal.Count(d.Open, "instance", "instances"))
	switch {
	case d.Open == 0:
		return "no votes above the lists"
	case len(d.Voters) == 0:
		return text + "; no readable list names the voters, so it is unknown which are decided; name all voters, as in --voters 1,2,3"
	}
	return text + fmt.Sprintf(", %d of them decided according to these stores (%s)", d.Decided, terminal.Count(len(d.Voters), "voter", "voters"))
}

func disagreement(d inspect.Difference) error {
	if d.Result != inspect.DoNotAgree {
		return nil
	}
	return cli.Fail(cli.ExitFailed, errors.New("the stores contradict each other"))
}
