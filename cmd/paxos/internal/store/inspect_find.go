package store

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
)

func newInspectFind(f inspectFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "find TEXT DIR [DIR...]",
		Short: "Find a value in lists and votes, and show who voted for it",
		Long: `Find a value in lists and votes, and show who voted for it.

Prints each value that contains TEXT, from old to new. Case matters, and TEXT is no pattern.
In JSON values, it also matches characters that are escaped. Name the stores of several
nodes, running or stopped, or a DIR that contains them. The verdicts are:

  appended  it is in the list, at this index
  trimmed   it was in the list
  decided   its instance is decided, but these stores show no index for it. It may have one
            if earlier votes are open or compacted. It has none if it repeats a command, is
            a part of a large value or an atomic batch, or its condition has failed
  dropped   another value was decided for this instance; a client may have sent it again
  open      these stores show no majority for it; a leader may keep or drop it
  unknown   these stores do not show the voters, or which value was decided

Logs have only the recent votes, so VOTERS may lack some, and an old value has only its
index. The exit code is 0 also if nothing matches.`,
		Example: `  paxos inspect find 'order 17' paxos-data
  paxos inspect find --json -- -42 paxos-data/server-1 paxos-data/server-2`,
		Annotations: exitsOfInspect().
			With(cli.ExitFailed, "the stores belong to several clusters, or one was replaced meanwhile").
			With(cli.ExitTrimmed, "the nodes have trimmed some values before they were searched; the other matches were printed"),
		Args: cobra.MinimumNArgs(2),
	}
	cmd.RunE = cli.Action(func(cmd *cobra.Command, args []string) error {
		if args[0] == "" {
			return cli.Fail(cli.ExitUsage, errors.New("TEXT is empty; name a part of the value, or print all values with 'paxos export DIR'"))
		}
		return f.withFolders(cmd, args[1:], func(l *inspection, folders []*inspect.Folder) error { return l.find(folders, args[0]) })
	})
	f.registerForCluster(cmd)
	return cmd
}

const findColumns = "%12s %11s  %-14s %-8s %-9s %s\n"

func (l *inspection) find(folders []*inspect.Folder, text string) error {
	var matches, voteless, unproven, unindexed int
	notes, err := inspect.Find(folders, text, func(m inspect.Match) error {
		if matches++; matches == 1 {
			l.text(findColumns, "INDEX", "INSTANCE", "BALLOT", "VOTERS", "VERDICT", "VALUE")
		}
		if m.Ballot == nil {
			voteless++
		}
		if m.Unproven {
			unproven++
		}
		if m.Verdict == inspect.VerdictDecided {
			unindexed++
		}
		return l.match(m, text)
	})
	if err == nil && matches == 0 {
		notes = append(notes, fmt.Sprintf("nothing that was read in %s contains %q", terminal.Count(len(folders), "store", "stores"), text))
	}
	if voteless > 0 {
		notes = append(notes, fmt.Sprintf("no votes were found for %s: they are compacted, in other stores, or not to be told from those of an equal value", terminal.Count(voteless, "value", "values")))
	}
	if unproven > 0 && !l.json {
		notes = append(notes, "?: the list has the value at this index, but these stores do not prove that this instance has appended it")
	}
	if unindexed > 0 && !l.json {
		notes = append(notes, "decided: these stores do not show that this command was appended; it may be a repetition, a part of a value, or have a condition that failed. 'paxos inspect instance N DIR...' shows more")
	}
	l.notes(notes)
	return trimmedFailure(err)
}

func (l *inspection) match(m inspect.Match, text string) error {
	if l.json {
		return l.line(m)
	}
	index, instance, ballot := "-", "-", "-"
	if m.Index != nil {
		index = fmt.Sprint(*m.Index)
	}
	if m.Instance != nil {
		instance = m.Instance.String()
	}
	if m.Unproven {
		instance += "?"
	}
	if m.Ballot != nil {
		ballot = m.Ballot.String()
	}
	return l.print(findColumns, index, instance, ballot, cmp.Or(idList(m.Voters), "-"), m.Verdict, around(commandText(m.Command), text))
}

// around shortens a value so that the first occurrence of a text stays visible.
func around(value, text string) string {
	const width, lead = 64, 20
	if at := strings.Index(value, text); at > lead && at+len(text) > width {
		value = "..." + strings.ToValidUTF8(value[at-lead:], "")
	}
	return cutText(value, width)
}

// idList returns ids as in 1,2,3.
func idList(ids []protocol.NodeID) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = id.String()
	}
	return strings.Join(texts, ",")
}
