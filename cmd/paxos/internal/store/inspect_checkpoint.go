package store

import (
	"fmt"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/sys/terminal"
)

func newInspectCheckpoint(f inspectFlags) *cobra.Command {
	return f.command(&cobra.Command{
		Use:   "checkpoint DIR",
		Short: "Print the checkpoint that peers fetch: head and chunks",
		Long: `Print the checkpoint that peers fetch: the head of the list and its chunks, with
their sizes. The checksums cover the content, and are equal on all nodes.

JSON output has one object per line: first the head, then the chunks.`,
		Example:     "  paxos inspect checkpoint paxos-data/server-1",
		Annotations: exitsOfInspect().With(cli.ExitTrimmed, trimmedMeanwhile),
	}, showCheckpoint)
}

// headLine is the first line of inspect checkpoint in JSON.
type headLine struct {
	Applied uint64 `json:"applied"`
	Bytes   uint64 `json:"bytes"`
	Sum     string `json:"crc32c"`
	Length  uint64 `json:"length"`
	Chunks  uint64 `json:"chunks"`

	SessionsOnly bool `json:"sessions_only,omitempty"`
}

const chunkColumns = "%10v %14v %10v %10v %8s  %s\n"

func showCheckpoint(l *inspection) error {
	h := l.folder.Head()
	l.title()
	line := headLine{uint64(h.Applied), h.Bytes, h.Sum, h.Length, h.Chunks, h.SessionsOnly}
	if err := l.item(line, "%s\n", headText(h)); err != nil {
		return err
	}
	if decided := l.folder.State().Decided(); decided > h.Applied {
		l.text("note: the log has the decisions up to instance %s; 'paxos inspect list' includes them\n", decided)
	}
	l.text(chunkColumns, "CHUNK", "FIRST ENTRY", "BYTES", "CONTENT", "CRC-32C", "")
	err := l.folder.Chunks(0, func(c *inspect.Chunk) error {
		note := ""
		switch {
		case c.Ahead:
			note = "ahead of the checkpoint"
		case !c.Compressed:
			note = "not compressed"
		}
		return l.item(c, chunkColumns, c.Number, c.First, c.Bytes, c.RawBytes, c.Sum, note)
	})
	return trimmedFailure(err)
}

func headText(h inspect.Head) string {
	if h.Sum == "" {
		return "no readable head"
	}
	text := fmt.Sprintf("head at instance %s: %s bytes, CRC-32C %s; a list of %s", h.Applied, terminal.Number(h.Bytes), h.Sum, terminal.Count(h.Length, "entry", "entries"))
	if h.SessionsOnly {
		return text + "; this store keeps only the sessions"
	}
	return text + fmt.Sprintf(" in %s and a tail of %d", terminal.Count(h.Chunks, "chunk", "chunks"), h.Tail)
}
