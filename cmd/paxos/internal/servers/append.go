package servers

import (
	"bufio"
	"context"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/server/listclient"
	"paxos/server/value"
)

// appendFlags are the flags of append.
type appendFlags struct {
	cli.ListFlags
	quiet bool
	text  bool
}

// NewAppend returns the command "append".
func NewAppend() *cobra.Command {
	var f appendFlags
	cmd := &cobra.Command{
		Use:   "append FILE VALUE",
		Short: "Append a value to the list, and print the list",
		Long: `Append a value to the list, and print the list.

FILE is the cluster file. VALUE is an integer of any size, or any text with
--string. The list is printed up to the new value, on one line, such as [1, 2, 3];
strings are in JSON. With --quiet only the index of the value is printed, from 0.

An integer without --quiet is sent in a request that older servers also support.
It is repeated only if no server has accepted it: if the response is lost, the
outcome is unknown. In all other cases the request is repeated, also at other
servers, until it is answered, and the value is appended exactly once.`,
		Example: `  paxos append servers 7
  paxos append servers 7 --server 2 --quiet
  paxos append servers --string 'some text'`,
		Annotations: cli.ExitsTo(cli.ExitUsage),
		Args:        cobra.ExactArgs(2),
		RunE:        cli.Action(f.run),
	}
	f.Register(cmd)
	f.RegisterServer(cmd)
	cmd.Flags().BoolVarP(&f.quiet, "quiet", "q", false, "print only the index of the value")
	cmd.Flags().BoolVar(&f.text, "string", false, "append VALUE as a string")
	return cmd
}

func (f *appendFlags) run(cmd *cobra.Command, args []string) error {
	v, err := f.value(args[1])
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	return f.Call(cmd.Context(), args[0], func(ctx context.Context, c *listclient.Client) error {
		w := &listWriter{out: bufio.NewWriterSize(cmd.OutOrStdout(), 64<<10)}
		if !f.quiet && !f.text {
			if err := c.AppendOldEach(cmd.Context(), "", v, w.entry); err != nil {
				return err
			}
			return w.end()
		}
		position, err := c.Append(ctx, v)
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
			if e.Index >= position.Index {
				break
			}
		}
		return w.end()
	})
}

// listWriter writes a list as [1, 2, 3] on one line.
type listWriter struct {
	out   *bufio.Writer
	count int
}

func (w *listWriter) entry(v value.Value) {
	before := ", "
	if w.count == 0 {
		before = "["
	}
	w.count++
	_, _ = w.out.WriteString(before) // errors are sticky; end returns them
	_, _ = w.out.WriteString(v.String())
}

// end closes the list. It is not an error if the reader has exited.
func (w *listWriter) end() error {
	if w.count == 0 { // the value was trimmed at once
		_, _ = w.out.WriteString("[")
	}
	_, _ = w.out.WriteString("]\n")
	if err := cli.IgnoreClosedOutput(w.out.Flush()); err != nil {
		return fmt.Errorf("print the list: %w", err)
	}
	return nil
}

// value parses an integer as leniently as the old client did: "+7" and "007" are 7.
func (f *appendFlags) value(text string) (value.Value, error) {
	if f.text {
		if !utf8.ValidString(text) {
			return value.Value{}, fmt.Errorf("VALUE %q is not UTF-8", text)
		}
		return value.String(text), nil
	}
	n, ok := new(big.Int).SetString(strings.TrimSpace(text), 10)
	if !ok {
		return value.Value{}, fmt.Errorf("VALUE %q is not an integer; use --string to append it as a string", text)
	}
	return value.BigInt(n), nil
}

// NegativeValue moves a negative VALUE behind all flags and `--`, so
// that it is not parsed as a flag.
func NegativeValue(args []string) []string {
	if len(args) == 0 || args[0] != "append" || slices.Contains(args, "--") {
		return args
	}
	at := slices.IndexFunc(args, func(a string) bool {
		n, ok := new(big.Int).SetString(a, 10)
		return ok && n.Sign() < 0
	})
	if at < 0 {
		return args
	}
	return slices.Concat(args[:at], args[at+1:], []string{"--", args[at]})
}
