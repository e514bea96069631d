package store

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/sys/terminal"
)

func newInspectVerify(f inspectFlags) *cobra.Command {
	return f.command(&cobra.Command{
		Use:   "verify DIR",
		Short: "Verify a store, and list all damage",
		Long: `Verify a store, and list all damage by file and offset.

Checks every page of the database, every key and value with its checksum, every chunk
of the list, the votes and the head against the records that count them, and every
frame of the log. A mark that keeps the store from starting counts as damage. Notes, such as
harmless leftovers of a crash, do not. JSON output has one object per line: the findings,
then a summary.`,
		Example:     "  paxos inspect verify paxos-data/server-1\n  paxos inspect verify paxos-data/server-1 --json",
		Annotations: exitsOfInspect().With(cli.ExitFailed, "the store is damaged"),
	}, showVerify)
}

// verdict is the last line of inspect verify in JSON.
type verdict struct {
	Summary inspect.Summary `json:"summary"`
	How     string          `json:"read"`
	Seconds float64         `json:"seconds"`
}

func showVerify(l *inspection) error {
	l.title()
	began := time.Now()
	var failed error
	sum, err := l.folder.Verify(l.cmd.Context(), func(x inspect.Finding) { failed = cmp.Or(failed, showFinding(l, x)) })
	if err := cmp.Or(cli.IgnoreClosedOutput(failed), err); err != nil { // the verdict does not depend on a reader
		return err
	}
	took := time.Since(began)
	if l.json {
		err = l.line(verdict{sum, l.folder.How(), took.Seconds()})
	} else {
		err = summarize(l, sum, took)
	}
	if cli.IgnoreClosedOutput(err) == nil && sum.Damaged > 0 {
		err = cli.Fail(cli.ExitFailed, fmt.Errorf("store damaged: %s", terminal.Count(sum.Damaged, "finding", "findings")))
	}
	return err
}

func showFinding(l *inspection, x inspect.Finding) error {
	if x.Note {
		return l.item(x, "  note: %v\n", x)
	}
	return l.item(x, "  DAMAGED: %v\n", x)
}

func summarize(l *inspection, s inspect.Summary, took time.Duration) error {
	l.rows([]row{
		{"database", fmt.Sprintf("%s pages in use, %s free, transaction %d", terminal.Number(s.DatabasePages), terminal.Number(s.FreePages), s.Transaction)},
		{"", fmt.Sprintf("%s chunks of %s entries, %s votes", terminal.Number(s.Chunks), terminal.Number(s.Entries), terminal.Number(s.Votes))},
		{"log", fmt.Sprintf("%s, %s in %s", terminal.Count(s.Segments, "segment", "segments"), terminal.Count(s.LogRecords, "record", "records"), terminal.Count(s.LogBatches, "batch", "batches"))},
		{"", closedHow(inspect.Store{Whole: s.Damaged == 0, Log: inspect.LogSummary{InUse: s.InUse, Clean: s.Clean, Torn: s.Torn}})},
		{"read", fmt.Sprintf("%s in %.3f s: %.0f MB/s", cli.BytesText(s.Bytes), took.Seconds(), float64(s.Bytes)/1e6/took.Seconds())},
	})
	if s.Damaged == 0 {
		return l.print("no damage found\n")
	}
	return nil
}
