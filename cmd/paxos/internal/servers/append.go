package servers

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/big"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
)

// terminalBytes is the size of the longest list that append prints on a terminal.
const terminalBytes = 1 << 20

// appendFlags are the flags of append.
type appendFlags struct {
	cli.ListFlags
	quiet    bool
	text     bool
	ifLength uint64
}

// NewAppend returns the command "append".
func NewAppend() *cobra.Command {
	var f appendFlags
	cmd := &cobra.Command{
		Use:   "append FILE VALUE",
		Short: "Append a value to the list, and print the list",
		Long: `Append a value to the list, and print the list.

FILE is the cluster file. VALUE is any JSON value, or any text with --string. The
list is printed up to the new value, in JSON on one line, such as [1, 2, 3]. With
--quiet only the index of the value is printed, from 0. An integer may have leading zeros
or a plus sign: 007 is the number 7. To keep the zeros, use --string.
A terminal gets a confirmation instead of a list of more than 1 MiB; a pipe or a file gets
a list of any size.

With --if-length N the value is appended only if the list has exactly N values.
Otherwise the command prints the length in its error, and exits with code 3.

An integer without these flags is sent to /proposer/client-request, without a session.
It is repeated only if no server has accepted it: if the response is lost, the
outcome is unknown. In all other cases the request is repeated, also at other
servers, until it is answered, and the value is appended exactly once.`,
		Example: `  paxos append servers 7
  paxos append servers 7 --server 2 --quiet
  paxos append servers --string 'some text'
  paxos append servers '{"user": "ada", "seat": 12}' --if-length 3`,
		Annotations: cli.ExitsTo(cli.ExitUsage).With(cli.ExitRefused, "the list does not have the length in --if-length"),
		Args:        cobra.ExactArgs(2),
		RunE:        cli.Action(f.run),
	}
	f.Register(cmd)
	f.RegisterServer(cmd)
	cmd.Flags().BoolVarP(&f.quiet, "quiet", "q", false, "print only the index of the value")
	cmd.Flags().BoolVar(&f.text, "string", false, "append VALUE as a string")
	cmd.Flags().Uint64Var(&f.ifLength, "if-length", 0, "append only if the list has exactly `N` values")
	return cmd
}

func (f *appendFlags) run(cmd *cobra.Command, args []string) error {
	v, err := f.value(args[1])
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	return f.Call(cmd.Context(), args[0], func(ctx context.Context, c *listclient.Client) error {
		w := newListWriter(cmd.OutOrStdout(), args[0])
		conditional := cmd.Flags().Changed("if-length")
		if _, integer := v.BigInt(); integer && !f.quiet && !conditional {
			return w.appendOld(cmd.Context(), c, v)
		}
		if len(v.String()) > protocol.MaxPayload {
			ctx = cmd.Context() // on a slow link, the upload alone may take longer than --timeout
		}
		var position listclient.Position
		if conditional {
			position.Index, err = c.AppendIf(ctx, f.ifLength, v)
		} else {
			position, err = c.Append(ctx, v)
		}
		if errors.Is(err, listclient.ErrConditionFailed) {
			return cli.Fail(cli.ExitRefused, err)
		}
		if err != nil {
			return err
		}
		if f.quiet {
			_, err = fmt.Fprintln(cmd.OutOrStdout(), position.Index)
			return err
		}
		// Not ctx: a long list may take longer than --timeout.
		for e, err := range c.List(cmd.Context(), listclient.FromFirst) {
			if err != nil {
				return fmt.Errorf("value appended at index %d, but reading the list up to it failed: %w", position.Index, err)
			}
			if e.Index <= position.Index { // a trim may have passed the value
				w.entry(e.Value)
			}
			if e.Index >= position.Index || w.tooLong {
				break
			}
		}
		return w.end()
	})
}

// listWriter writes a list as [1, 2, 3] on one line.
type listWriter struct {
	to      io.Writer
	out     *bufio.Writer // of to; a terminal gets nothing before the end
	file    string        // of the cluster, for the hint
	count   int
	limited bool // to is a terminal
	tooLong bool // for that terminal
}

func newListWriter(to io.Writer, file string) *listWriter {
	return &listWriter{to: to, out: bufio.NewWriterSize(terminal.Escaping(to), terminalBytes), file: file, limited: terminal.Is(to)}
}

// appendOld appends an integer without a session, and writes the list in the answer.
func (w *listWriter) appendOld(ctx context.Context, c *listclient.Client, v value.Value) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	err := c.AppendOldEach(ctx, "", v, func(entry value.Value) {
		if w.entry(entry); w.tooLong {
			stop()
		}
	})
	if err != nil && !w.tooLong { // a server sends the list only after the append
		return err
	}
	return w.end()
}

func (w *listWriter) entry(v value.Value) {
	text := v.String()
	if w.tooLong = w.tooLong || w.limited && len(text)+len(", ]\n") > w.out.Available(); w.tooLong {
		return
	}
	before := ", "
	if w.count == 0 {
		before = "["
	}
	w.count++
	_, _ = w.out.WriteString(before) // errors are sticky; end returns them
	_, _ = w.out.WriteString(text)
}

// end closes the list. It is not an error if the reader has exited.
func (w *listWriter) end() error {
	if w.tooLong {
		_, err := fmt.Fprintf(w.to, "appended; the list is too long for a terminal, and --quiet makes the next append print only its index\n"+
			"to read the list, run: paxos list %s\n", terminal.ShellWords(w.file))
		return err
	}
	if w.count == 0 { // the value was trimmed at once
		_, _ = w.out.WriteString("[")
	}
	_, _ = w.out.WriteString("]\n")
	if err := cli.IgnoreClosedOutput(w.out.Flush()); err != nil {
		return fmt.Errorf("print the list: %w", err)
	}
	return nil
}

// value parses VALUE. It is as lenient with integers as the old client: "+7" and "007" are 7.
func (f *appendFlags) value(text string) (value.Value, error) {
	if f.text {
		if !utf8.ValidString(text) {
			return value.Value{}, fmt.Errorf("VALUE %q is not UTF-8", text)
		}
		return value.String(text), nil
	}
	if n, ok := new(big.Int).SetString(strings.TrimSpace(text), 10); ok {
		return value.BigInt(n), nil
	}
	v, err := value.Parse(text)
	if err != nil {
		return v, fmt.Errorf("VALUE %.100q is not JSON: %w; use --string to append it as a string", text, err)
	}
	return v, nil
}

// NegativeValue moves a negative VALUE behind all flags and `--`, so
// that it is not parsed as a flag.
func NegativeValue(args []string) []string {
	if len(args) == 0 || args[0] != "append" || slices.Contains(args, "--") {
		return args
	}
	flags := NewAppend().Flags()
	for at := 1; at < len(args); at++ {
		a := args[at]
		name, long := strings.CutPrefix(a, "--")
		if f := flags.Lookup(name); long && f != nil && f.NoOptDefVal == "" {
			at++ // the flag's argument; without it, the flag would take VALUE
		} else if len(a) > 1 && a[0] == '-' && '0' <= a[1] && a[1] <= '9' {
			return slices.Concat(args[:at], args[at+1:], []string{"--", a})
		}
	}
	return args
}

// ExplainOldClient returns an error with the right command if args call "client" as the old HTTP
// client was called: FILE [--port PORT] [--server N] VALUE. Otherwise it returns nil.
func ExplainOldClient(args []string) error {
	if len(args) == 0 || args[0] != "client" {
		return nil
	}
	meant := append([]string{"append"}, args[1:]...)
	flags := NewAppend().Flags()
	if flags.Parse(NegativeValue(meant)[1:]) != nil || flags.NArg() != 2 {
		return nil
	}
	if _, integer := new(big.Int).SetString(flags.Arg(1), 10); !integer {
		return nil
	}
	return fmt.Errorf("this is the client of the multicast roles, which takes an id and a config file; "+
		"for list servers, run: paxos %s", terminal.ShellWords(meant...))
}
