package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/lines"
	"paxos/internal/core/health"
	"paxos/internal/sys/terminal"
	"paxos/server/listclient"
)

// TextReport is the result of a command, which can be written as text.
type TextReport interface{ WriteText(io.Writer) error }

// PrintReport prints the result of a command as text or in JSON.
func PrintReport(cmd *cobra.Command, asJSON bool, r TextReport) error {
	if !asJSON {
		return r.WriteText(cmd.OutOrStdout())
	}
	e := json.NewEncoder(cmd.OutOrStdout())
	e.SetIndent("", "  ")
	return e.Encode(r)
}

// StderrOf returns a function that prints a formatted line to the stderr of cmd.
func StderrOf(cmd *cobra.Command) func(format string, args ...any) {
	return func(format string, args ...any) { fmt.Fprintf(cmd.ErrOrStderr(), format+"\n", args...) }
}

// BytesText formats a size with a binary unit.
func BytesText(n int64) string {
	size, unit := float64(n), 0
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	for size >= 1024 && unit < len(units)-1 {
		size, unit = size/1024, unit+1
	}
	if unit == 0 {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %s", size, units[unit])
}

// VotesText returns the table cell that shows whether a member votes.
func VotesText(voter bool) string {
	if voter {
		return "yes"
	}
	return "no: catching up or not started"
}

// ChangingText is printed while a membership change has not taken effect.
const ChangingText = "membership change in progress"

// outputTimeout is how long a stopping command waits for the reader of its output.
const outputTimeout = 3 * time.Second

// NewPrinter returns a printer to out. If a write fails it calls stop, which must cancel ctx.
func NewPrinter(ctx context.Context, out io.Writer, stop func()) *lines.Printer {
	p := lines.NewPrinter(terminal.Escaping(out), func(error) { stop() })
	context.AfterFunc(ctx, func() { time.AfterFunc(outputTimeout, p.Abandon) })
	return p
}

// PolicyText describes the limits of a policy.
func PolicyText(p listclient.Retention) string {
	var limits []string
	if p.MaxBytes > 0 {
		limits = append(limits, BytesText(int64(min(p.MaxBytes, math.MaxInt64))))
	}
	if p.MaxEntries > 0 {
		limits = append(limits, terminal.Count(p.MaxEntries, "value", "values"))
	}
	if p.MaxAgeSeconds > 0 {
		limits = append(limits, "an age of "+(*AgeLimit)(&p.MaxAgeSeconds).String())
	}
	if limits == nil {
		return "keep everything"
	}
	return "at most " + strings.Join(limits, ", ")
}

// ProblemText describes the condition of a member that has answered, and does not count as healthy.
func ProblemText(c health.Condition) string {
	if c == "" {
		return "this member reports no condition, so its disk may hang unnoticed; upgrade it"
	}
	return cmp.Or(c.Problem(), fmt.Sprintf("condition %q", c))
}

// RedundancyLine returns the line of a status that states how many more voters may fail.
func RedundancyLine(voters, healthy, mayFail int) string {
	return fmt.Sprintf("Healthy voters: %d of %d; %d more may fail.\n", healthy, voters, mayFail)
}
