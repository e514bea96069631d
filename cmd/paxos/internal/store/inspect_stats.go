package store

import (
	"fmt"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/sys/terminal"
)

func newInspectStats(f inspectFlags) *cobra.Command {
	return f.command(&cobra.Command{
		Use:   "stats DIR",
		Short: "Print sizes, compression ratio and size distributions",
		Long: `Print sizes, compression ratio and size distributions.

A chunk of the list is compacted once it has moved from the log into the database. That happens
when the log exceeds its limit (--log-bytes), which only a running process reports.

This reads the complete store.`,
		Example: "  paxos inspect stats paxos-data/server-1",
	}, showStats)
}

func showStats(l *inspection) error {
	s, err := l.folder.Stats()
	if err != nil {
		return err
	}
	l.title()
	err = l.object(s,
		row{"log", fmt.Sprintf("%s in %s, %d spare", cli.BytesText(s.Log.Bytes), terminal.Count(s.Log.Segments, "segment", "segments"), s.Log.Spares)},
		row{"log limit", logLimitText(s.LogLimit)},
		row{"database", fmt.Sprintf("%s on disk: %s pages in use, %s free", cli.BytesText(s.Database.DiskBytes), terminal.Number(s.UsedPages), terminal.Number(s.FreePages))},
		row{"", fmt.Sprintf("%s used within these pages; trees have up to %s", cli.BytesText(s.BytesUsed), terminal.Count(s.Depth, "level", "levels"))},
		row{"head", cli.BytesText(int64(s.HeadBytes))},
		row{"chunks", fmt.Sprintf("%s: %s for %s of content, ratio %.2f", terminal.Number(s.Chunks), cli.BytesText(s.ChunkBytes), cli.BytesText(s.RawBytes), s.Ratio)},
		row{"compacted", compactedText(s)},
	)
	const columns = "  %-34s %-9s %12v %10v %10v %10v %10v\n"
	l.text(columns, "SIZE OF", "IN", "COUNT", "P50", "P90", "P99", "MAX")
	for _, d := range s.Distributions {
		l.text(columns, d.Name, d.Unit, terminal.Number(d.Count), d.P50, d.P90, d.P99, d.Max)
	}
	return err
}

func logLimitText(bytes int64) string {
	if bytes == 0 {
		return "unknown: no running process has reported it"
	}
	return cli.BytesText(bytes)
}

func compactedText(s inspect.Stats) string {
	c := s.Compacted
	if c == nil {
		return "unknown: the store is damaged"
	}
	return fmt.Sprintf("%s of %s: %s for %s of content; %s only in the log", terminal.Number(c.Chunks), terminal.Count(s.Chunks, "chunk", "chunks"),
		cli.BytesText(c.ChunkBytes), cli.BytesText(c.RawBytes), cli.BytesText(s.RawBytes-c.RawBytes))
}
