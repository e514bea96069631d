package store

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
)

func newInspectInstance(f inspectFlags) *cobra.Command {
	var byIndex bool
	cmd := &cobra.Command{
		Use:   "instance N DIR [DIR...]",
		Short: "Show the votes for an instance, and whether it is decided",
		Long: `Show the votes for an instance, and whether it is decided.

An instance is one decision of Paxos. Its value holds any number of commands, each of
which gets an index in the list. The answer to an append has both numbers.

Name the stores of several nodes, running or stopped, or a DIR that contains them. The
output has each store's votes, the values with their indexes, and a verdict:

  decided      a majority voted in one ballot, or a store has applied the instance
  open         these stores do not prove a decision; other stores may
  compacted    it is decided, but checkpoints have replaced the votes
  not reached  no store knows of this instance or a later one

A ballot is ROUND.PROPOSER.INCARNATION. A command has no index if it was not appended, or if
the stores do not show it.

With --index, N is an index of the list, and the text shows only that command; JSON has all.
The values of an atomic batch belong to the instance of its last part. The votes of a majority
since an earlier checkpoint, or since instance 1, prove the instance. Without them, the value
is matched with the remaining votes, and a note states that the instance is not proven.`,
		Example: `  paxos inspect instance 6 paxos-data
  paxos inspect instance --index 0 paxos-data/server-1 paxos-data/server-2 --json`,
		Annotations: exitsOfInspect().With(cli.ExitFailed, "the stores belong to several clusters or do not show the instance of the index, the index is trimmed, or a store keeps changing"),
		Args:        cobra.MinimumNArgs(2),
	}
	cmd.RunE = cli.Action(func(cmd *cobra.Command, args []string) error {
		n, err := strconv.ParseUint(args[0], 10, 63)
		if err != nil || n == 0 && !byIndex {
			return cli.Fail(cli.ExitUsage, fmt.Errorf("%q is not valid as N: want an instance from 1, or with --index an index from 0", args[0]))
		}
		return f.withFolders(cmd, args[1:], func(l *inspection, folders []*inspect.Folder) (err error) {
			var e inspect.Explanation
			var only *uint64
			if byIndex {
				only = &n
				e, err = inspect.ExplainIndex(folders, n)
			} else {
				e, err = inspect.Explain(folders, protocol.Instance(n))
			}
			if err != nil {
				return err
			}
			return l.explanation(e, only)
		})
	})
	f.registerForCluster(cmd)
	cmd.Flags().BoolVar(&byIndex, "index", false, "N is the index of a value in the list")
	return cmd
}

// explanation prints e. If only is not nil, the text has only the command with that index.
func (l *inspection) explanation(e inspect.Explanation, only *uint64) error {
	if l.json {
		return l.line(e)
	}
	width := 34 // of the column VOTES, at least
	cells := make([]string, len(e.Stores))
	for i, w := range e.Stores {
		var votes []string
		for _, v := range w.Votes {
			votes = append(votes, fmt.Sprintf("%s in ballot %s", valueName(v.Value), v.Ballot))
		}
		cells[i] = cmp.Or(strings.Join(votes, ", then "), "none")
		width = max(width, len(cells[i]))
	}
	const columns = "%-12s %10v  %-*s %s\n"
	l.text(columns, "NODE", "CHECKPOINT", width, "VOTES", "FOLDER")
	for i, w := range e.Stores {
		l.text(columns, w.Name, w.Applied, width, cells[i], w.Dir)
	}
	for i, p := range e.Values {
		shown := p
		if only != nil {
			shown = excerpt(p, *only)
		}
		l.proposal(valueName(i), shown)
		if rest := len(p.Commands) - len(shown.Commands); rest > 0 {
			l.text("  (%s; 'paxos inspect instance %s DIR' prints all)\n", terminal.Count(rest, "other command", "other commands"), e.Instance)
		}
	}
	l.notes(e.Notes)
	return l.print("\ninstance %s is %s: %s\n", e.Instance, e.Verdict, e.Reason)
}

// excerpt returns the first items of a value, and its command with an index, if it has one.
func excerpt(p inspect.Proposal, index uint64) inspect.Proposal {
	const items = 2
	short := inspect.Proposal{Decided: p.Decided, Items: p.Items}
	if rest := len(p.Items) - items; rest > 0 {
		short.Items = append(p.Items[:items:items], fmt.Sprintf("and %d more", rest))
	}
	if at := slices.IndexFunc(p.Commands, func(c inspect.Command) bool { return c.Index != nil && *c.Index == index }); at >= 0 {
		short.Commands = p.Commands[at : at+1]
	}
	return short
}

// valueName returns A, B, and so on.
func valueName(i int) string {
	if i < 26 {
		return string(rune('A' + i))
	}
	return fmt.Sprint("Z", i)
}

func (l *inspection) proposal(name string, p inspect.Proposal) {
	if p.Decided {
		name += " (decided)"
	}
	l.text("\nvalue %s: %s\n", name, cmp.Or(strings.Join(p.Items, "; "), "a no-op"))
	for _, c := range p.Commands {
		index, text := "no index", commandText(c)
		if c.Index != nil {
			index = fmt.Sprint("index ", *c.Index)
		}
		l.text("  %-14s %s\n", index, cutText(text, 100))
	}
}

// commandText returns a command in printable characters.
func commandText(c inspect.Command) string {
	printable := !strings.ContainsFunc(c.Text, func(r rune) bool { return !strconv.IsPrint(r) })
	switch {
	case c.Part:
		return "(a part of a large value)"
	case c.Note != "":
		return noteText(c)
	case printable && c.Text != "":
		return c.Text // JSON keeps its own quotes
	}
	return plainText(append([]byte(c.Text), c.Bytes...))
}

// cutText ends a text with "..." after a number of characters.
func cutText(text string, width int) string {
	if cut := fmt.Sprintf("%.*s", width, text); cut != text {
		return cut + "..."
	}
	return text
}
