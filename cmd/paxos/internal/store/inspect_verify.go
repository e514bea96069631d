package store

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/folder/datadir"
	"paxos/internal/sys/terminal"
	"paxos/vfs"
)

func newInspectVerify(f inspectFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify DIR [DIR...]",
		Short: "Verify a store, and list all damage",
		Long: `Verify a store, and list all damage by file and offset.

Checks every page of the database, every key and value with its checksum, every chunk
of the list, the votes and the head against the records that count them, and every
frame of the log. A mark that keeps the store from starting counts as damage. Notes, such as
harmless leftovers of a crash, do not. JSON output has one object per line: the findings,
then a summary.

A DIR may also contain the folders of several nodes. For each damaged store, the text ends
with the remedy for its role.`,
		Example:     "  paxos inspect verify paxos-data\n  paxos inspect verify paxos-data/server-1 --json",
		Annotations: exitsOfInspect().With(cli.ExitFailed, "a store is damaged, or keeps changing so that it cannot be verified; the message shows which"),
		Args:        cobra.MinimumNArgs(1),
		RunE:        cli.Action(f.verify),
	}
	f.register(cmd)
	return cmd
}

// verify checks each store, even after another has failed. The first failure sets the exit code.
func (f *inspectFlags) verify(cmd *cobra.Command, args []string) error {
	var failures []error
	for _, dir := range append(storesIn(args), interruptedIn(args)...) {
		failures = append(failures, f.withFolder(cmd, dir, showVerify))
		if cmd.Context().Err() != nil {
			return cli.ReadableCancel(cmd.Context().Err())
		}
	}
	return errors.Join(failures...)
}

// interruptedIn returns the subfolders that an interrupted repair has left without a store.
func interruptedIn(parents []string) (dirs []string) {
	for _, parent := range parents {
		entries, _ := os.ReadDir(parent) // the check of parent itself reports an error
		for _, e := range entries {
			dir := filepath.Join(parent, e.Name())
			if e.IsDir() && len(inspect.Stores(dir)) == 0 && datadir.Judge(vfs.OS{}, dir, 0).Interrupted() {
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}

// verdict is the last line of inspect verify in JSON.
type verdict struct {
	Summary inspect.Summary `json:"summary"`
	How     string          `json:"read"`
	Seconds float64         `json:"seconds"`
	Dir     string          `json:"dir"`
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
		err = l.line(verdict{Summary: sum, How: l.folder.How(), Seconds: took.Seconds(), Dir: l.folder.Dir()})
	} else {
		err = summarize(l, sum, took)
	}
	if cli.IgnoreClosedOutput(err) == nil && sum.Damaged > 0 {
		err = cli.Fail(cli.ExitFailed, fmt.Errorf("store damaged: %s in %s", terminal.Count(sum.Damaged, "finding", "findings"), l.folder.Dir()))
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
		{"", fmt.Sprintf("%s of %s, %s", terminal.Count(s.Chunks, "chunk", "chunks"), terminal.Count(s.Entries, "entry", "entries"), terminal.Count(s.Votes, "vote", "votes"))},
		{"log", fmt.Sprintf("%s, %s in %s", terminal.Count(s.Segments, "segment", "segments"), terminal.Count(s.LogRecords, "record", "records"), terminal.Count(s.LogBatches, "batch", "batches"))},
		{"", closedHow(inspect.Store{Whole: s.Damaged == 0, Log: inspect.LogSummary{InUse: s.InUse, Clean: s.Clean, Torn: s.Torn}})},
		{"read", fmt.Sprintf("%s in %.3f s: %.0f MB/s", cli.BytesText(s.Bytes), took.Seconds(), float64(s.Bytes)/1e6/took.Seconds())},
	})
	if s.Damaged == 0 {
		return l.print("no damage found\n")
	}
	return l.print("remedy: %s\n", strings.Join(l.folder.Remedy(), "\n        "))
}
