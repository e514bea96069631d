package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/bits"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/recovery"
	"paxos/internal/sys/input"
	"paxos/internal/sys/terminal"
	"paxos/server/listclient"
	"paxos/vfs"
)

// importFlags are the flags of import.
type importFlags struct {
	cli.ListFlags
	maxValue cli.MaxValue
	journal  string
	format   string
	lenient  bool
	follow   bool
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

--format overrides the detection:

  text    plain text, even if it begins with a number
  values  JSON lines, whose objects are imported as they are
  json    JSON lines from export or list. If the first object is {"index":N,"value":...},
          with or without "index", only the field "value" of each object is imported

Without --format, the import stops before a first object of that form, which could be your
own, and before a spreadsheet's #N/A or #REF! among JSON, which is not a comment. Run it again
with a format. A journal that is past such a line continues with the flags that it began with.

The file may be UTF-8, or UTF-16 with a byte-order mark, with any line ends; empty lines
at the end are ignored. A broken character in UTF-16 becomes U+FFFD. A NUL in the first line
suggests another encoding, and stops an import without --lenient. The values keep their order,
but values of other clients may appear between them.

Without --format, FILE may come before CLUSTER if it is "-" or begins with a number or a string.

A line that is too long, not UTF-8 or not valid JSON stops the import. With --lenient, it is
kept as text, and so is a comment: an invalid byte becomes four characters, such as \xfc, and
a line beyond --max-value becomes several values. The result counts these lines.

A last line without a newline is imported with a warning, so use --follow for a file that is
still being written. It waits for whole lines until a signal. It keeps the file open even if
that is renamed, and fails if the file shrinks. For rotated logs, see docs/servers/audit-log.md.

The lines of a pipe are sent as they arrive. At a signal or a bad line, the pipe's whole lines
before it are appended within --timeout, and the exit code is 1; at a signal with --follow, 0.

The journal FILE.import records the progress. To continue after an interruption, or with a
file that has grown, run the command again with the same input from line 1: no value is
appended twice, and any other input is refused. If an import was cut off with values in
flight, continue before the list has used 1,024 other sessions. Only one import can use a
journal at a time; the lock file FILE.import.lock remains, and may be removed afterwards.
To append all values of a file a second time, remove its journal first.`,
		Example: `  paxos import servers list.ndjson
  paxos import servers names.txt --format text
  seq 1000 | paxos import servers - --journal numbers.import
  paxos import servers app.log --format text --lenient --follow`,
		Annotations: cli.ExitsTo(cli.ExitStorage).With(cli.ExitRefused, "another import uses the journal").With(cli.ExitStorage, "the file or the journal cannot be read or written"),
		Args:        cobra.ExactArgs(2),
		RunE:        cli.Action(f.run),
	}
	f.Register(cmd)
	cmd.Flags().StringVar(&f.journal, "journal", "", "`JOURNAL` file that records the progress (default: FILE.import)")
	cmd.Flags().StringVar(&f.format, "format", "auto", "`FORMAT` of FILE: json, values, text or auto")
	cmd.Flags().BoolVar(&f.lenient, "lenient", false, "keep a line that cannot be a value as text, in pieces if it is too long")
	cmd.Flags().BoolVar(&f.follow, "follow", false, "wait for more lines at the end of FILE, until a signal")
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
	in, err := f.open(cmd.Context(), file)
	if errors.Is(err, context.Canceled) {
		return cli.ReadableCancel(err)
	}
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	defer in.Close()
	c, err := f.Connect(cmd.Context(), cluster)
	if err != nil {
		return err
	}
	defer c.Close()
	m, err := c.Members(cmd.Context())
	if err != nil {
		return cli.ReadableCancel(err)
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

func (f *importFlags) open(ctx context.Context, path string) (io.ReadCloser, error) {
	switch {
	case f.journal == input.Stdin:
		return nil, errors.New("--journal -: the journal must be a file")
	case f.journal == "" && path == input.Stdin:
		return nil, errors.New("importing from standard input requires --journal FILE, to continue after an interruption")
	case f.journal == "":
		f.journal = path + ".import"
	}
	var in io.ReadCloser
	opened := make(chan error, 1)
	go func() { // a named pipe opens only when it has a writer
		var err error
		in, err = cli.FilesOf(ctx).Open(path)
		opened <- err
	}()
	select {
	case err := <-opened:
		return in, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (f *importFlags) append(cmd *cobra.Command, c *listclient.Client, j *recovery.Journal, in io.Reader) error {
	r := importReport{Before: j.Done, Journal: f.journal}
	status := terminal.NewStatus(cmd.ErrOrStderr())
	var stderr sync.Mutex // a file is read during the appends
	note := func(format string, args ...any) {
		stderr.Lock()
		defer stderr.Unlock()
		status.Clear()
		cli.StderrOf(cmd)(format, args...)
	}
	isPipe := !input.IsRegular(in)
	show := status.Update
	if isPipe || f.follow {
		show = status.Show // the last count may stand for days
	}
	if isPipe && j.Ahead > 0 { // a pipe with fewer lines looks like an import that hangs
		note("note: the input must repeat the %s of earlier runs before new ones are appended", terminal.Count(j.Ahead, "value", "values"))
	}
	m := recovery.Import{
		Target:   c,
		In:       f.withNotes(in, note),
		Format:   importFormats[f.format],
		Journal:  j,
		MaxValue: int(f.maxValue),
		Progress: func(done uint64) {
			stderr.Lock()
			defer stderr.Unlock()
			show("%s appended", terminal.Count(done, "value", "values"))
		},
		Lenient: f.lenient,
		Changed: func(line uint64) {
			r.Changed++
			if bits.OnesCount64(r.Changed) == 1 { // an import may run for months, and any number of lines may be bad
				note("note: line %d cannot be a value as it is, and is kept as text (%s so far)", line, terminal.Count(r.Changed, "line", "lines"))
			}
		},
		Follow:  isPipe || f.follow,
		Growing: f.follow,
		Grace:   cli.Seconds(f.Timeout),
	}
	start := time.Now()
	err := m.Run(cmd.Context())
	status.Clear()
	// A signal is the normal end of --follow, unless it has cut a request off.
	stopped := f.follow && errors.Is(err, context.Canceled) && j.Ahead == j.Done && !errors.As(err, new(*listclient.Error))
	if err != nil && !stopped {
		if r.Changed > 0 {
			note("note: this run has read %s", terminal.Count(r.Changed, "bad line", "bad lines"))
		}
		return explainStop(cmd.Context(), err, j)
	}
	r.Appended = j.Done - r.Before
	r.Last = j.Last
	r.Seconds = time.Since(start).Seconds()
	return cli.PrintReport(cmd, f.json, r)
}

// withNotes makes the guesses of an import visible: a user's own object can
// equal a line of an export, and a half-written line looks like a finished one.
func (f *importFlags) withNotes(in io.Reader, note func(format string, args ...any)) io.Reader {
	return input.Watched{
		Reader: in,
		Unwrapping: func(line uint64) {
			note(`note: line %d looks like a line of 'paxos export', so only the field "value" of each object is imported; --format values imports whole objects`, line)
		},
		Unfinished: func(line uint64) {
			note("warning: line %d has no newline, and was imported as it is; import a file that is still being written "+
				"by its name, with --follow --journal %s and your other flags", line, terminal.ShellWords(f.journal))
		},
	}
}

// explainStop adds to an error how far the import got, and the exit code.
func explainStop(ctx context.Context, err error, j *recovery.Journal) error {
	interrupted := ctx.Err() != nil && errors.Is(err, context.Canceled)
	done := terminal.Count(j.Done, "value", "values")
	switch {
	case interrupted && errors.As(err, new(*listclient.Error)):
		return fmt.Errorf("interrupted after %s, before the servers confirmed the next ones; run the command again to continue", done)
	case interrupted:
		return fmt.Errorf("interrupted after %s; run the command again to continue", done)
	case j.Done > 0:
		err = fmt.Errorf("stopped after %s: %w", done, err)
	}
	if errors.As(err, new(*fs.PathError)) {
		return cli.Fail(cli.ExitStorage, err)
	}
	return err
}

// importReport describes a finished import.
type importReport struct {
	Appended uint64  `json:"appended"`
	Before   uint64  `json:"before"`  // by earlier runs of the same import
	Changed  uint64  `json:"changed"` // lines that --lenient has kept as text in this run
	Last     uint64  `json:"last_index"`
	Seconds  float64 `json:"seconds"`
	Journal  string  `json:"journal"`
}

// WriteText writes the report as text.
func (r importReport) WriteText(out io.Writer) error {
	text := fmt.Sprintf("%s appended", terminal.Count(r.Appended, "value", "values"))
	if r.Appended+r.Before > 0 {
		text += fmt.Sprintf(", the last at index %d", r.Last)
	}
	if r.Changed > 0 {
		text += fmt.Sprintf("; %s kept as text", terminal.Count(r.Changed, "bad line", "bad lines"))
	}
	if r.Before > 0 {
		text += fmt.Sprintf("; %s appended by earlier runs (%s)", terminal.Number(r.Before), r.Journal)
	}
	_, err := fmt.Fprintln(out, text)
	return err
}
