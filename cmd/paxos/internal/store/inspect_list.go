package store

import (
	"fmt"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/core/large"
	"paxos/internal/core/notes"
	"paxos/internal/sys/terminal"
	"paxos/list"
	"paxos/storage"
)

const trimmedMeanwhile = "the node has trimmed the next entries before they were printed"

func newInspectList(f inspectFlags) *cobra.Command {
	var from, limit uint64
	cmd := f.command(&cobra.Command{
		Use:   "list DIR",
		Short: "Print the list in a store",
		Long: `Print the list in a store, one entry per line, with its index.

The list has all that the store knows to be decided. Notes at the end explain why newer values
may be missing. Entries that are not plain text are printed in quotes. Entries in a
damaged chunk are skipped, and the chunk is reported. A large value takes several entries,
so the indexes after it are higher than those that clients see; 'paxos export' joins them.

If the node runs, or is started meanwhile, the list ends where it did when the command began.`,
		Annotations: exitsOfInspect().With(cli.ExitTrimmed, trimmedMeanwhile),
		Example:     "  paxos inspect list paxos-data/server-1 --from 1000000 --limit 10",
	}, func(l *inspection) error { return showList(l, from, limit) })
	cmd.Flags().Uint64Var(&from, "from", 0, "index `N` of the first entry, from 0")
	cmd.Flags().Uint64Var(&limit, "limit", 0, "maximum number `N` of entries; 0: all")
	return cmd
}

// entryLine is a line of inspect list in JSON.
type entryLine struct {
	Index uint64 `json:"index"`
	Value string `json:"value"`           // if the entry is UTF-8
	Bytes []byte `json:"bytes,omitempty"` // otherwise, in base64
	Part  bool   `json:"part,omitempty"`  // the entry is a part of a large command
	Note  string `json:"note,omitempty"`  // see inspect.Command
}

func showList(l *inspection, from, limit uint64) error {
	l.titleWith(storage.Identity.String) // scripts read this output, so its lines never change
	l.text("%12s  %s\n", "INDEX", "ENTRY")
	printed := uint64(0)
	err := l.folder.EntriesWithParts(from, func(e list.Entry) error {
		if e.Erased() {
			return nil
		}
		if limit > 0 && printed == limit {
			return errDone
		}
		printed++
		return showEntry(l, e)
	})
	if err != nil {
		return trimmedFailure(unlessDone(err))
	}
	return showAbove(l, printed)
}

// aboveLine is the last line of inspect list in JSON if there are votes above the list.
type aboveLine struct {
	Length     uint64 `json:"length"`
	VotesAbove int    `json:"votes_above"`
}

// showAbove explains why the output may be shorter than expected.
func showAbove(l *inspection, printed uint64) error {
	s := l.folder.State()
	defer l.unknown()
	votes := len(s.OpenVotes())
	line := aboveLine{VotesAbove: votes}
	if s.List != nil {
		line.Length = s.Known.Length()
	}
	switch {
	case votes > 0 && l.json:
		return l.line(line)
	case l.json || printed > 0:
		return nil
	}
	text := fmt.Sprintf("the list has %s", terminal.Count(line.Length, "entry", "entries"))
	switch {
	case s.List == nil:
		text = "no readable list in the checkpoint"
	case s.SessionsOnly:
		text += "; this store keeps only the sessions"
	}
	return l.print("note: %s\n", text)
}

func showEntry(l *inspection, e list.Entry) error {
	switch {
	case l.json:
	case notes.Is(e):
		return l.print("%12d  %s\n", e.Index, noteText(inspect.CommandOf(e)))
	case e.Fragment():
		return l.print("%12d  (fragment of a large value, %d bytes)\n", e.Index, len(e.Payload)-1)
	case large.IsReference(e.Payload):
		return l.print("%12d  (large value in %d fragments)\n", e.Index, len(large.FragmentsOf(e)))
	case e.Part:
		return l.print("%12d  (part of a large command, %d bytes)\n", e.Index, len(e.Payload))
	default:
		return l.print("%12d  %s\n", e.Index, plainText(e.Payload))
	}
	c := inspect.CommandOf(e)
	return l.line(entryLine{Index: e.Index, Value: c.Text, Bytes: c.Bytes, Part: c.Part, Note: c.Note})
}

// noteText describes a note of an engine, with its command if it has one.
func noteText(c inspect.Command) string {
	if command := append([]byte(c.Text), c.Bytes...); len(command) > 0 {
		return fmt.Sprintf("(%s) %s", c.Note, plainText(command))
	}
	return "(" + c.Note + ")"
}
