package servers

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/lines"
	"paxos/server/listclient"
)

// listCommandFlags are the flags of list.
type listCommandFlags struct {
	cli.ListFlags
	format cli.ValueFormat
	from   uint64
	last   uint64
	limit  uint64
	follow bool
	local  bool
	json   bool
}

// NewList returns the command "list".
func NewList() *cobra.Command {
	var f listCommandFlags
	cmd := &cobra.Command{
		Use:   "list FILE",
		Short: "Print the list, one value per line",
		Long: `Print the list, one value per line.

By default, values are printed in JSON. The output includes every value that
was acknowledged before the command started. With --local one server prints its own
copy, which is fast and needs no majority, but the newest values may be missing; stderr
shows how old the copy may be.

On a terminal, characters that would control it or reorder its text are shown as \uXXXX.
Pipes and files get them unchanged.

If the list is trimmed, the output begins with the first retained value, and stderr shows its
index. The output never skips a value: if the next one was trimmed, the exit code is 6.

If --follow gives up, as when no server answers for --timeout, its error names the index to
continue from. That index does not hold after a restore.`,
		Example: `  paxos list servers
  paxos list servers --from 1000 --limit 10
  paxos list servers --last 20 --follow --format text
  paxos list servers --follow --json`,
		Annotations: cli.ExitsTo(cli.ExitUsage).With(cli.ExitTrimmed, cli.ExitMeanings[cli.ExitTrimmed]),
		Args:        cobra.ExactArgs(1),
		RunE:        cli.Action(f.run),
	}
	f.Register(cmd)
	f.RegisterServer(cmd)
	f.format.Register(cmd, "json")
	flags := cmd.Flags()
	flags.Uint64Var(&f.from, "from", 0, "index `N` of the first value to print, from 0 (default: the first retained one)")
	flags.Uint64Var(&f.last, "last", 0, "begin with the last `N` values, as far as they are retained; 0: only new ones, with --follow")
	flags.Uint64Var(&f.limit, "limit", 0, "maximum number `N` of values; 0: all")
	flags.BoolVarP(&f.follow, "follow", "f", false, "continue with new values")
	flags.BoolVar(&f.local, "local", false, "read from one server, without a majority; the newest values may be missing")
	flags.BoolVar(&f.json, "json", false, `print one object per line: {"index":0,"value":7}`)
	cmd.MarkFlagsMutuallyExclusive("follow", "local")
	cmd.MarkFlagsMutuallyExclusive("from", "last")
	return cmd
}

func (f *listCommandFlags) run(cmd *cobra.Command, args []string) error {
	c, err := f.Connect(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	printer := cli.NewPrinter(ctx, cmd.OutOrStdout(), cancel)
	fresh := listclient.Freshness{Stale: -1}
	read := func(from uint64) cli.ListEntries {
		switch {
		case f.follow:
			return namingNext(c.Watch(ctx, from), from, cmd.Flags().Changed("last"))
		case f.local:
			return c.Local("").List(ctx, from, &fresh)
		}
		return c.List(ctx, from)
	}
	var length uint64
	if !cmd.Flags().Changed("last") {
		err = f.print(printer, cli.RetainedEntries(cmd, f.from, read), math.MaxUint64)
	} else if length, err = f.length(ctx, c); err == nil {
		err = f.print(printer, cli.LastEntries(cmd, f.last, length, read), length)
	}
	if f.local {
		fmt.Fprintln(cmd.ErrOrStderr(), staleness(fresh))
	}
	printed := printer.Close()
	if !f.follow && errors.Is(printed, lines.ErrAbandoned) { // a signal came while the reader was slow
		return cli.ReadableCancel(ctx.Err())
	}
	if printed != nil {
		return cli.IgnoreClosedOutput(printed) // takes precedence over err
	}
	if f.follow && cmd.Context().Err() != nil {
		return nil // stopped by a signal
	}
	return err
}

// namingNext adds the index to continue from to the error of a watch that begins at next.
func namingNext(watch cli.ListEntries, next uint64, hasLast bool) cli.ListEntries {
	return func(yield func(listclient.Entry, error) bool) {
		for e, err := range watch {
			switch {
			case err == nil:
				next = e.Index + 1
			case errors.Is(err, listclient.ErrTrimmed), errors.Is(err, listclient.ErrOtherCluster):
				// The next value is gone, or its index belongs to another list.
			case next == listclient.FromFirst:
				err = fmt.Errorf("%w; continue with --from 0, or without --from if the list is trimmed", err)
			case hasLast:
				err = fmt.Errorf("%w; continue with --from %d in place of --last", err, next)
			default:
				err = fmt.Errorf("%w; continue with --from %d", err, next)
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

// length returns the length of the list that is printed.
func (f *listCommandFlags) length(ctx context.Context, c *listclient.Client) (length uint64, err error) {
	if f.local {
		length, _, err = c.Local("").Length(ctx)
	} else {
		length, err = c.Length(ctx)
	}
	return length, cli.ReadableCancel(err)
}

func staleness(f listclient.Freshness) string {
	if f.Stale < 0 {
		return "age of this list unknown: the server has never caught up with a leader"
	}
	return fmt.Sprintf("up to %s old", f.Stale)
}

// print prints entries until they end or the limit is reached; without --follow, only those before
// the index end. It buffers them only while the output is slower than the source.
func (f *listCommandFlags) print(p *lines.Printer, entries cli.ListEntries, end uint64) error {
	printed := uint64(0)
	var line []byte
	for e, err := range entries {
		if err != nil {
			return cli.ReadableCancel(err)
		}
		if e.Index >= end && !f.follow {
			break
		}
		line = f.appendLine(line[:0], e)
		if err := p.PrintLine(line); err != nil {
			return err
		}
		if printed++; printed == f.limit {
			break
		}
	}
	return nil
}

func (f *listCommandFlags) appendLine(b []byte, e listclient.Entry) []byte {
	if !f.json {
		return f.format.AppendLine(b, e.Value)
	}
	b = strconv.AppendUint(append(b, `{"index":`...), e.Index, 10)
	b = append(append(b, `,"value":`...), e.Value.String()...)
	return append(b, '}')
}
