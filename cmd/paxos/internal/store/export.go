package store

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/recovery"
	"paxos/internal/sys/input"
	"paxos/internal/sys/system"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
	"paxos/storage"
)

// exportFlags are the flags of export.
type exportFlags struct {
	cli.ListFlags
	format  cli.ValueFormat
	out     string
	from    uint64
	limit   uint64
	indexes bool
	local   bool
	skip    bool
}

// NewExport returns the command "export".
func NewExport() *cobra.Command {
	var f exportFlags
	cmd := &cobra.Command{
		Use:   "export SOURCE",
		Short: "Export the list as text, one value per line",
		Long: `Export the list as text, one value per line.

` + sourceHelp + `

By default, each line is a value in JSON (NDJSON). 'paxos import' reads this format. If import
could mistake the first object for a line of --indexes, every object is written as {"value":...}.
Import such a file, and one with --indexes, with --format json; stderr reminds you of that.

An export from running servers contains every value that was acknowledged
before it began. The folder of a multicast acceptor or learner provides the
lines that clients sent, unchanged in either --format.

With --out the file must not exist, and appears under its name only when it is complete.

If the list is trimmed, the export begins with the first retained value, and stderr shows its
index. It never skips a value silently: if the next one was trimmed, the exit code is 6.

An export of a folder ends at the first damaged value. --skip-damaged continues after damaged
chunks, reports the missing values on stderr, and keeps the name FILE; the exit code is still 5.
--indexes adds the index of each value.`,
		Example: `  paxos export servers > list.ndjson
  paxos export 10.0.0.1:5000 --out list.ndjson --from 1000 --limit 50
  paxos export servers --format text --out app.log
  paxos export data --indexes --skip-damaged`,
		Annotations: cli.ExitsTo(cli.ExitTrimmed).With(cli.ExitCorrupt, "the store is damaged or refused, so values may be missing"),
		Args:        cobra.ExactArgs(1),
		RunE:        cli.Action(f.run),
	}
	f.Register(cmd)
	f.format.Register(cmd, "indexes")
	flags := cmd.Flags()
	flags.StringVar(&f.out, "out", "", "write to a new `FILE` (default: stdout)")
	flags.Uint64Var(&f.from, "from", 0, "index `N` of the first value, from 0 (default: the first retained one)")
	flags.Uint64Var(&f.limit, "limit", 0, "maximum number `N` of values; 0: all")
	flags.BoolVar(&f.indexes, "indexes", false, `write one object per line: {"index":0,"value":7}`)
	flags.BoolVar(&f.skip, "skip-damaged", false, "with a folder: skip damaged parts, and report the missing values")
	flags.BoolVar(&f.local, "local", false, "read from one server, without a majority; the newest values may be missing")
	return cmd
}

func (f *exportFlags) run(cmd *cobra.Command, args []string) error {
	s, err := sourceOf(cmd.Context(), &f.ListFlags, args[0])
	if err != nil {
		return err
	}
	if f.out == input.Stdin {
		f.out = ""
	}
	if f.skip && s.dir == "" {
		return cli.Fail(cli.ExitUsage, errors.New("--skip-damaged requires a data folder"))
	}
	status := terminal.NewStatus(cmd.ErrOrStderr())
	if f.out == "" && terminal.Is(cmd.OutOrStdout()) {
		status = nil // it would mix with the values
	}
	x := &valueExport{cmd: cmd, flags: f, status: status, logf: cli.StderrOf(cmd)}
	if f.out == "" {
		err = cli.IgnoreClosedOutput(x.write(cmd.Context(), s, terminal.Escaping(cmd.OutOrStdout())))
		if errors.Is(err, syscall.ENOSPC) {
			err = cli.Fail(cli.ExitFailed, err) // the target of stdout has failed, not a store's disk
		}
	} else {
		err = x.toFile(cmd.Context(), s, f.out)
	}
	status.Clear()
	if err == nil {
		x.report()
	}
	if x.incomplete != nil {
		return cli.Fail(cli.ExitCorrupt, errors.Join(fmt.Errorf("the export is incomplete: %w", x.incomplete), err))
	}
	return cli.RecoveryFailure(err)
}

// report prints what was written.
func (x *valueExport) report() {
	if x.wrapsObjects || x.flags.indexes && !x.verbatim {
		x.logf(`note: the field "value" of each object has the value; import this export with --format json`)
	}
	x.logf("%s%s", terminal.Count(x.count, "value", "values"), x.renamed)
}

// valueExport writes values and counts them.
type valueExport struct {
	cmd    *cobra.Command
	flags  *exportFlags
	status *terminal.Status
	logf   func(format string, args ...any)
	out    *bufio.Writer
	count  uint64

	verbatim bool // the values are lines of multicast clients, even those that look like JSON

	// The first object decides how import reads all of them.
	objectsDecided bool
	wrapsObjects   bool

	missing    uint64 // values left out because they cannot be read
	incomplete error  // why the output may lack values, or have wrong ones
	renamed    string // " in FILE.incomplete", if the file has that name
}

// toFile writes to a temporary file and renames it to path when it is complete.
func (x *valueExport) toFile(ctx context.Context, s listSource, path string) error {
	ctx, release := cli.CancelAtHangup(ctx)
	defer release()
	partial, err := system.CreatePartial(path)
	if err != nil {
		return err
	}
	defer partial.Close()
	if err := x.write(ctx, s, partial); err != nil {
		return err
	}
	if x.incomplete != nil && !x.flags.skip {
		x.renamed = " in " + partial.MarkIncomplete()
	}
	return partial.Commit()
}

func (x *valueExport) write(ctx context.Context, s listSource, out io.Writer) error {
	x.out = bufio.NewWriterSize(interruptibleWriter{ctx, out}, 1<<16)
	from := x.fromServers
	if s.dir != "" {
		from = x.fromFolder
	}
	err := unlessDone(from(ctx, s))
	return cmp.Or(err, x.out.Flush()) // also after an error, so that the output ends with a whole line
}

func (x *valueExport) fromServers(ctx context.Context, s listSource) error {
	c, err := s.servers.Client()
	if err != nil {
		return err
	}
	defer c.Close()
	entries := cli.RetainedEntries(x.cmd, x.flags.from, func(from uint64) cli.ListEntries {
		if x.flags.local {
			return c.Local("").List(ctx, from, nil)
		}
		return c.List(ctx, from)
	})
	for e, err := range entries {
		if err != nil {
			return cli.ReadableCancel(err)
		}
		if err := x.entry(e.Index, e.Value.Payload()); err != nil {
			return err
		}
	}
	return nil
}

func (x *valueExport) fromFolder(ctx context.Context, s listSource) (err error) {
	stopped, err := openFolder(s.dir)
	if err != nil {
		return err
	}
	defer stopped.Close()
	defer func() { err = trimmedFailure(err) }()
	x.verbatim = stopped.Role() != protocol.RoleServer
	x.logf("%s", stopped.About())
	for _, reason := range stopped.Unknown() {
		x.logf("note: %s", reason)
	}
	if first := stopped.First(); x.flags.from < first {
		if x.cmd.Flags().Changed("from") {
			return cli.Fail(cli.ExitTrimmed, fmt.Errorf("value %d was trimmed; the list begins at index %d; omit --from to begin there", x.flags.from, first))
		}
		x.logf(cli.BeginsAt, first)
		x.flags.from = first
	}
	if err := x.checkReadable(ctx, stopped); err != nil {
		return err
	}
	return x.readFolder(stopped)
}

// readFolder writes the values of a folder. Damage is no error, so that the readable values are kept: it sets x.incomplete.
func (x *valueExport) readFolder(stopped *recovery.Stopped) (err error) {
	if x.flags.skip {
		err = stopped.Salvage(x.flags.from, x.entry, x.skipped)
	} else {
		err = stopped.Read(x.flags.from, x.entry)
	}
	var reason error
	switch {
	case err == nil:
		reason = stopped.CheckEnd()
	case errors.Is(err, errDone): // --limit was reached, so the end does not matter
	case errors.Is(err, storage.ErrCorrupt):
		reason = fmt.Errorf("%w; use --skip-damaged to export the readable values", err)
	default:
		return err
	}
	if x.missing > 0 {
		reason = errors.Join(fmt.Errorf("%s missing; see the messages above", terminal.Count(x.missing, "value", "values")), reason)
	}
	if reason = errors.Join(reason, stopped.CheckVerdict()); reason != nil {
		x.incomplete = fmt.Errorf("%w\n%s", reason, otherSources)
	}
	return nil
}

// checkReadable returns an error, before anything is written, if
// an entry to export is a part of a large command.
func (x *valueExport) checkReadable(ctx context.Context, stopped *recovery.Stopped) error {
	read := uint64(0)
	return unlessDone(stopped.Salvage(x.flags.from, func(uint64, []byte) error {
		if read++; read == x.flags.limit {
			return errDone
		}
		return cli.ReadableCancel(ctx.Err())
	}, func(uint64, uint64, error) error { return nil })) // damage is reported during the export
}

// skipped reports a range of missing values.
func (x *valueExport) skipped(first, last uint64, damage error) error {
	x.missing += last - first + 1
	x.status.Clear()
	x.logf("values %s to %s missing: %v", terminal.Number(first), terminal.Number(last), damage)
	return nil
}

// entry writes one value.
func (x *valueExport) entry(index uint64, payload []byte) (err error) {
	writesJSON := !x.verbatim && !x.flags.format.Text
	object := writesJSON && len(payload) > 0 && payload[0] == '{'
	if object && !x.objectsDecided {
		x.objectsDecided, x.wrapsObjects = true, input.IsWrapper(payload)
	}
	switch {
	case x.flags.indexes:
		_, err = fmt.Fprintf(x.out, "{\"index\":%d,\"value\":%s}\n", index, payload)
	case object && x.wrapsObjects:
		_, err = fmt.Fprintf(x.out, "{\"value\":%s}\n", payload)
	default:
		if !x.verbatim {
			payload = x.flags.format.Line(payload)
		}
		x.out.Write(payload)
		err = x.out.WriteByte('\n')
	}
	x.count++
	if x.count%1024 == 0 {
		x.status.Update("%s", terminal.Count(x.count, "value", "values"))
	}
	if err == nil && x.count == x.flags.limit {
		err = errDone
	}
	return err
}
