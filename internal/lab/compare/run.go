package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/report"
)

// publishedPhase is the default length of a phase. Shorter phases miss background work, and can rank systems wrongly.
const publishedPhase = 3 * time.Second

const congestionUsage = "congestion control of TCP, such as reno (default: that of the machine)"

// runFlags are the flags of every command that measures and writes a report.
type runFlags struct {
	congestion string
	limit      time.Duration
	dir        string
	json       bool
	out        string
	write      writeFlags
}

// register adds the flags. limit is the default of --limit.
func (f *runFlags) register(flags *pflag.FlagSet, limit time.Duration) {
	flags.StringVar(&f.congestion, "congestion", "", congestionUsage)
	flags.DurationVar(&f.limit, "limit", limit, "how long all may take")
	flags.StringVar(&f.dir, "data-dir", "", "folder for all data, on a disk (default: TMPDIR or /var/tmp); what is put there is removed")
	flags.BoolVar(&f.json, "json", false, "print the report in JSON")
	flags.StringVar(&f.out, "out", "", "also write the report in JSON to this file; -: print it, as --json does")
	f.write.register(flags)
	flags.SortFlags = false
}

// measure runs a comparison, and writes its report.
func (f *runFlags) measure(cmd *cobra.Command, o measure.Options) error {
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), f.limit, fmt.Errorf("not done within --limit %s", f.limit))
	defer cancel()
	o.Dir = f.dir
	o.Congestion = f.congestion
	raw, err := measure.Run(ctx, o)
	if err != nil {
		return err
	}
	r := report.Make(raw)
	if cmd.HasParent() {
		r.Command = cmd.Name()
	}
	return f.writeReport(cmd, r)
}

// writeReport prints the report and writes the requested files.
func (f *runFlags) writeReport(cmd *cobra.Command, r report.Report) error {
	if f.out == "-" {
		f.json = true
	} else if f.out != "" {
		text, err := json.MarshalIndent(r, "", "  ")
		if err != nil {
			return err
		}
		if err := os.WriteFile(f.out, append(text, '\n'), 0o644); err != nil {
			return fmt.Errorf("write the report: %w", err)
		}
	}
	if err := f.write.do(r); err != nil {
		return err
	}
	if f.json {
		e := json.NewEncoder(cmd.OutOrStdout())
		e.SetIndent("", "  ")
		return e.Encode(r)
	}
	return r.WriteText(cmd.OutOrStdout())
}

// setDefaults sets each of the given flags that the command line has not set.
func setDefaults(flags *pflag.FlagSet, values map[string]string) {
	for name, value := range values {
		if !flags.Changed(name) {
			_ = flags.Set(name, value) // the values are constants
		}
	}
}

// checkSystems returns an error unless there are names, and all are among the allowed ones.
func checkSystems(names, allowed []string) error {
	if len(names) == 0 {
		return fmt.Errorf("--systems: want some of %s", strings.Join(allowed, ", "))
	}
	for _, name := range names {
		if !slices.Contains(allowed, name) {
			return fmt.Errorf("--systems %s: want some of %s", name, strings.Join(allowed, ", "))
		}
	}
	return nil
}
