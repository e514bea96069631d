package store

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/sys/terminal"
)

func newInspectStore(f inspectFlags) *cobra.Command {
	return f.command(&cobra.Command{
		Use:   "store DIR",
		Short: "Print the identity, promise and progress of a store",
		Long: `Print the identity, promise and progress of a store.

This is the state that the node would start with: the checkpoint in the database, and
the log after it. If something is damaged, the promise, round, votes and pins are lower
bounds, taken from the readable parts.

In JSON, "decided" is the last applied instance, and "applied" is that of the checkpoint.`,
		Example: "  paxos inspect store paxos-data/server-1\n  paxos inspect store paxos-data/server-1 --json",
	}, showStore)
}

func showStore(l *inspection) error {
	s := l.folder.Store()
	l.title()
	rows := []row{
		{"process", string(l.folder.Process())},
		{"promised", atLeast(s.Whole) + ballotName(s.Promised.Ballot)},
		{"round", atLeast(s.Whole) + fmt.Sprint(s.Round)},
	}
	if s.Decided != nil {
		rows = append(rows, row{"applied", atLeast(s.Whole) + terminal.Number(*s.Decided) + "  (the decided instances in checkpoint and log)"})
	}
	rows = append(rows, row{"checkpoint", checkpointText(s)}, row{"votes above it", atLeast(s.Whole) + openVotesText(s)})
	rows = append(rows, listRows(s)...)
	if l := s.List; l != nil && l.First > 0 {
		rows = append(rows, row{"trimmed", fmt.Sprintf("the values below %s; chunks are needed from %d on", terminal.Number(l.First), l.Floor)})
	}
	if l := s.List; l != nil && l.Retention != nil {
		rows = append(rows, row{"retention", fmt.Sprintf("%d %s, %d %s, %d s (0: no limit)", l.Retention.MaxBytes, terminal.Noun(l.Retention.MaxBytes, "byte", "bytes"),
			l.Retention.MaxEntries, terminal.Noun(l.Retention.MaxEntries, "value", "values"), l.Retention.MaxAgeSeconds)})
	}
	if i := s.Image; i != nil {
		rows = append(rows, row{"image", fmt.Sprintf("up to entry %s: %s, %s", terminal.Number(i.Index), terminal.Count(int(i.Pieces), "piece", "pieces"), cli.BytesText(int64(i.Bytes)))})
	}
	if s.List != nil {
		for i, m := range s.List.Members {
			role := "votes"
			if !m.Voter {
				role = "learns"
			}
			rows = append(rows, row{nameOnce(i, "members"), strings.TrimSpace(fmt.Sprintf("%s %s %s", m.ID, m.Address, role))})
		}
	}
	for i, p := range s.Pins {
		rows = append(rows, row{nameOnce(i, "pins"), fmt.Sprintf("acceptor %s: store %s", p.Acceptor, p.Store)})
	}
	rows = append(rows,
		row{"log", fmt.Sprintf("%s, %s, and %d spare; replay from %s to %s: %s in %s",
			terminal.Count(s.Log.Segments, "segment", "segments"), cli.BytesText(s.Log.Bytes), s.Log.Spares, s.Log.Covers, s.Log.End, terminal.Count(s.Log.Records, "record", "records"), terminal.Count(s.Log.Batches, "batch", "batches"))},
		row{"", closedHow(s)},
		row{"database", fmt.Sprintf("%s on disk, %s pages, transaction %d", cli.BytesText(s.Database.DiskBytes), terminal.Number(s.Database.Pages), s.Database.Transaction)})
	for i, reason := range s.Unknown {
		rows = append(rows, row{nameOnce(i, "note"), reason})
	}
	return l.object(s, rows...)
}

func checkpointText(s inspect.Store) string {
	if s.Applied == nil {
		return "unknown: checkpoint unreadable"
	}
	return "at instance " + terminal.Number(*s.Applied) + "  (the trim point)"
}

func openVotesText(s inspect.Store) string {
	text := terminal.Number(len(s.Votes))
	if n := len(s.Votes); n > 0 {
		text += fmt.Sprintf("  (instances %s to %s)", s.Votes[0], s.Votes[n-1])
	}
	return text
}

func listRows(s inspect.Store) []row {
	switch {
	case s.List == nil && s.Applied == nil:
		return []row{{"list", "unknown"}}
	case s.List == nil:
		return []row{{"list", "none"}}
	}
	what := fmt.Sprintf("%s: %s and a tail of %d", terminal.Count(s.List.Length, "entry", "entries"), terminal.Count(s.List.Chunks, "chunk", "chunks"), s.List.Tail)
	if s.List.SessionsOnly {
		what = terminal.Count(s.List.Length, "entry", "entries") + "; this store keeps only the sessions"
	}
	return []row{{"list", what}, {"sessions", fmt.Sprint(s.List.Sessions)}}
}
