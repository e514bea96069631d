package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/internal/lab/compare/report"
)

// writeFlags are the outputs of a report in addition to stdout.
type writeFlags struct {
	plots string
	pages []string
}

func (f *writeFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.plots, "plots", "", "draw the plots into this folder")
	flags.StringArrayVar(&f.pages, "page", nil, "put the tables into this page, between the comments that mark their places; may be repeated")
}

func (f *writeFlags) do(r report.Report) error {
	var errs []error
	if f.plots != "" {
		errs = append(errs, r.WritePlots(f.plots))
	}
	for _, page := range f.pages {
		errs = append(errs, r.WritePage(page))
	}
	return errors.Join(errs...)
}

// newShow returns the command that prints an existing report.
func newShow() *cobra.Command {
	var f writeFlags
	cmd := &cobra.Command{
		Use:     "show REPORT.json",
		Short:   "Print a report that --out has written, and draw its plots",
		Example: "  go run . show result.json --plots ../../../docs/comparison --page ../../../docs/reference/performance.md",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			in := os.Stdin
			if args[0] != "-" {
				var err error
				if in, err = os.Open(args[0]); err != nil {
					return err
				}
				defer in.Close()
			}
			text, err := io.ReadAll(in)
			if err != nil {
				return err
			}
			var r report.Report
			if err := json.Unmarshal(text, &r); err != nil {
				return fmt.Errorf("read the report %s: %w", args[0], err)
			}
			return errors.Join(f.do(r), r.WriteText(cmd.OutOrStdout()))
		},
	}
	f.register(cmd.Flags())
	return cmd
}
