package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/lines"
)

// textReport is the result of a command, which can be written as text.
type textReport interface{ WriteText(io.Writer) error }

// printReport prints the result of a command as text or in JSON.
func printReport(cmd *cobra.Command, asJSON bool, r textReport) error {
	if !asJSON {
		return r.WriteText(cmd.OutOrStdout())
	}
	e := json.NewEncoder(cmd.OutOrStdout())
	e.SetIndent("", "  ")
	return e.Encode(r)
}

// stderrOf returns a function that prints a formatted line to the stderr of cmd.
func stderrOf(cmd *cobra.Command) func(format string, args ...any) {
	return func(format string, args ...any) { fmt.Fprintf(cmd.ErrOrStderr(), format+"\n", args...) }
}

// bytesText formats a size with a binary unit.
func bytesText(n int64) string {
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

// votesText returns the table cell that shows whether a member votes.
func votesText(voter bool) string {
	if voter {
		return "yes"
	}
	return "no: catching up or not started"
}

const changingText = "membership change in progress"

// outputTimeout is how long a stopping command waits for the reader of its output.
const outputTimeout = 3 * time.Second

// newPrinter returns a printer to out. If a write fails it calls stop, which must cancel ctx.
func newPrinter(ctx context.Context, out io.Writer, stop func()) *lines.Printer {
	p := lines.NewPrinter(out, func(error) { stop() })
	context.AfterFunc(ctx, func() { time.AfterFunc(outputTimeout, p.Abandon) })
	return p
}
