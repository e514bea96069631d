package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/input"
	"paxos/internal/sys/terminal"
	"paxos/recovery"
	"paxos/server/listclient"
	"paxos/vfs"
)

// importFlags are the flags of import.
type importFlags struct {
	cli.ListFlags
	maxValue cli.MaxValue
	journal  string
	format   string
	json     bool
}

// NewImport returns the command "import".
func NewImport() *cobra.Command {
	var f importFlags
	cmd := &cobra.Command{
		Use:   "import CLUSTER FILE",
		Short: "Append the values in a file to the list, each exactly once",
		Long: `Append the values in a file to the list, each exactly once.

CLUSTER is the cluster file. FILE ("-": standard input) has one value per line, as

  JSON lines  if the first line that is not empty is JSON, or begins with {, [ or ":
              each line is a JSON value; blank lines and comments (# or //) are skipped
  plain text  otherwise: each line is a string, used unchanged

If the first object of the file has the form {"index":N,"value":...} that export and list
print, with or without "index", then only the field "value" of each object is imported,
and stderr reports that. The names must be exactly these, each once, and N a whole number
from 0. Otherwise, and always with --format values, all objects are imported as they are.
Use that format if your own objects may have this form.

--format json or --format text overrides the detection, for example for a text that
begins with a number, or for JSON that begins with a comment. The file may be UTF-8, or
UTF-16 with a byte-order mark, with any line ends; empty lines at the end are ignored.
The values keep their order, but values of other clients may appear between them.

FILE may also come before CLUSTER if it is "-" or begins with a number or a string.

The journal FILE.import records the progress. To continue an interrupted import, run the
command again: no value is appended twice. The journal identifies a session of the list.
After 1,024 other sessions have been used the list discards it, and the import stops with
an error. The import also stops if the part of the file that may have been sent has
changed. Only one import can use a journal at a time; the lock file FILE.import.lock
remains, and may be removed afterwards. To import a file again, remove its journal first.`,
		Example: `  paxos import servers list.ndjson
  paxos import servers names.txt --format text
  seq 1000 | paxos import servers - --journal numbers.import`,
		Annotations: cli.ExitsTo(cli.ExitStorage).With(cli.ExitRefused, "another import uses the journal").With(cli.ExitStorage, "the file or the journal cannot be read or written"),
		Args:        cobra.ExactArgs(2),
		RunE:        cli.Action(f.run),
	}
	f.Register(cmd)
	cmd.Flags().StringVar(&f.journal, "journal", "", "`JOURNAL` file that records the progress (default: FILE.import)")
	cmd.Flags().StringVar(&f.format, "format", "auto", "`FORMAT` of FILE: json, values, text or auto")
	f.maxValue.Register(cmd, "; the servers must allow it")
	cmd.Flags().BoolVar(&f.json, "json", false, "print the result in JSON")
	return cmd
}

func (f *importFlags) run(cmd *cobra.Command, args []string) error {
	if _, ok := importFormats[f.format]; !ok {
		return cli.Fail(cli.ExitUsage, fmt.Errorf("--format %q: want json, values, text or auto", f.format))
	}
	cluster, file := args[0], args[1]
	if !cmd.Flags().Changed("format") && valuesFirst(args) {
		cluster, file = file, cluster
	}
	in, err := f.open(file)
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	defer in.Close()
	c, err := f.Connect(cluster)
	if err != nil {
		return err
	}
	defer c.Close()
	m, err := c.Members(cmd.Context())
	if err != nil {
		return err
	}
	j, err := recovery.LoadJournal(f.journal, m.Cluster)
	if errors.Is(err, vfs.ErrLocked) {
		return cli.Fail(cli.ExitRefused, err)
	}
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	defer j.Close()
	return f.append(cmd, c, j, in)
}

var importFormats = map[string]recovery.ImportFormat{"json": recovery.JSONLines, "values": recovery.JSONValues, "text": recovery.PlainText, "auto": recovery.AnyFormat}

// valuesFirst reports whether the arguments are in the order FILE CLUSTER, which the first release
// used (it had no --format). Either the first argument begins with a value, which no cluster file
// does, or it is a stream and the second one does not begin with a value.
func valuesFirst(args []string) bool {
	if args[1] == input.Stdin || args[0] == input.Stdin {
		return args[1] != input.Stdin
	}
	info, err := os.Stat(args[0])
	if err == nil && !info.Mode().IsRegular() {
		return !holdsValues(args[1])
	}
	return err == nil && holdsValues(args[0])
}

// holdsValues reports whether a regular file begins with a value. It does not read
// streams, because they cannot be read twice.
func holdsValues(path string) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	return recovery.HoldsValues(file)
}

func (f *importFlags) open(path string) (io.ReadCloser, error) {
	switch {
	case f.journal == input.Stdin:
		return nil, errors.New("--journal -: the journal must be a file")
	case f.journal == "" && path == input.Stdin:
		return nil, errors.New("importing from standard input requires --journal FILE, to continue after an interruption")
	case f.journal == "":
		f.journal = path + ".import"
	}
	return input.Open(path)
}

func (f *importFlags) append(cmd *cobra.Command, c *listclient.Client, j *recovery.Journal, in io.Reader) error {
	r := importReport{Before: j.Done, Journal: f.journal}
	status := terminal.NewStatus(cmd.ErrOrStderr())
	// A user's own object can be equal to a line of an export, so the guess must be visible.
	in = input.Watched{Reader: in, Unwrapping: func(line uint64) {
		status.Clear()
		cli.StderrOf(cmd)(`note: line %d looks like a line of 'paxos export', so only the field "value" of each object is imported; --format values imports whole objects`, line)
	}}
	m := recovery.Import{Target: c, In: in, Format: importFormats[f.format], Journal: j, MaxValue: int(f.maxValue), Progress: func(done uint64) {
		status.Update("%s values appended", terminal.Number(done))
	}}
	start := time.Now()
	err := m.Run(cmd.Context())
	status.Clear()
	if err != nil && cmd.Context().Err() != nil && errors.Is(err, context.Canceled) {
		err = fmt.Errorf("interrupted after %d values; run the command again to continue", j.Done)
	}
	if errors.As(err, new(*fs.PathError)) {
		return cli.Fail(cli.ExitStorage, err)
	}
	if err != nil {
		return err
	}
	r.Appended, r.Last, r.Seconds = j.Done-r.Before, j.Last, time.Since(start).Seconds()
	return cli.PrintReport(cmd, f.json, r)
}

// importReport describes a finished import.
type importReport struct {
	Appended uint64  `json:"appended"`
	Before   uint64  `json:"before"` // by earlier runs of the same import
	Last     uint64  `json:"last_index"`
	Seconds  float64 `json:"seconds"`
	Journal  string  `json:"journal"`
}

// WriteText writes the report as text.
func (r importReport) WriteText(out io.Writer) error {
	text := fmt.Sprintf("%s values appended", terminal.Number(r.Appended))
	if r.Appended+r.Before > 0 {
		text += fmt.Sprintf(", the last at index %d", r.Last)
	}
	if r.Before > 0 {
		text += fmt.Sprintf("; %s appended by earlier runs (%s)", terminal.Number(r.Before), r.Journal)
	}
	_, err := fmt.Fprintln(out, text)
	return err
}
