package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/local/process"
	"paxos/internal/sys/terminal"
)

func main() {
	process.DropSettings()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cmd := newWrites()
	cmd.AddCommand(newSingle(), newReaders(), newBulk(), newLong(), newWAL(), newClients(), newShow(), newLimits(), newJob())
	if err := cmd.ExecuteContext(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// newJob returns the command that a comparison runs under each condition.
func newJob() *cobra.Command {
	return &cobra.Command{
		Use:    measure.JobCommand,
		Hidden: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			status := terminal.NewStatus(cmd.ErrOrStderr())
			defer status.Clear()
			return measure.RunJob(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout(), func(what string) { status.Show("%s", what) })
		},
	}
}
