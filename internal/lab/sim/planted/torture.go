package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxos/internal/lab/torture"
)

//go:embed torture.txt
var tortureBugs string

// tortureDocs has the result of the last recorded hunt. The path is relative to the module's root.
const tortureDocs = "internal/lab/sim/planted/torture.md"

const tortureIntro = "# Planted bugs that need real processes\n\n" +
	"The runs of `paxos torture` that it took to find each bug, with consecutive seeds and a time limit of " + tortureLimit + " each.\n" +
	"Timing differs between runs, so a seed does not always find its bug again.\n" +
	"`go run ./internal/lab/sim/planted -torture -record` writes this page ([more](../../../../docs/internals/testing.md#planted-bugs)).\n\n"

// Limits of the search for one bug.
const (
	tortureLimit = "30s"
	tortureRuns  = 100
)

// huntWithTorture searches for the bugs of torture.txt, and prints their table.
func (s *settings) huntWithTorture(ctx context.Context) error {
	patches := parse(tortureBugs)
	chosen, err := s.chosen(distinct(patches))
	if err != nil {
		return err
	}
	if s.record && s.only != "" {
		return errors.New("-torture -record writes the whole table: leave out -only")
	}
	if chosen, err = s.possible(chosen); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "paxos-planted-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	for _, command := range []string{"./cmd/paxos", "./internal/lab/torture/kvnode"} {
		if err := build(ctx, filepath.Join(dir, filepath.Base(command)), command, patches); err != nil {
			return err
		}
	}
	table := "| planted bug | workload | nemeses | runs | seed | the verdict contains |\n| --- | --- | --- | ---: | ---: | --- |\n"
	var catches []result
	for _, m := range perWorkload(chosen) {
		c := s.searchWithTorture(ctx, dir, m)
		fmt.Fprintln(os.Stderr, &c)
		catches = append(catches, c)
		if c.found() {
			table += fmt.Sprintf("| `%s`: %s | %s | %s | %d | %d | %s |\n", m.Name, m.What, m.Workload, strings.Join(m.Faults, ", "), c.Seeds, c.Seed, m.Sign)
		}
	}
	fmt.Print(table)
	if err := errors.Join(ctx.Err(), errorForMissed(catches)); err != nil || !s.record {
		return err
	}
	root, err := moduleRoot(ctx)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(root, tortureDocs), []byte(tortureIntro+table), 0o644)
}

// possible leaves out the bugs whose nemeses this machine cannot run. With -only or -record, such a bug is an error.
func (s *settings) possible(bugs []mutant) (some []mutant, _ error) {
	for _, m := range bugs {
		switch err := torture.Possible(m.Faults...); {
		case err == nil:
			some = append(some, m)
		case s.only != "" || s.record:
			return nil, fmt.Errorf("%s: %w", m.Name, err)
		default:
			fmt.Fprintf(os.Stderr, "%-26s skipped: %v\n", m.Name, err)
		}
	}
	return some, nil
}

// distinct returns the first patch of each bug.
func distinct(patches []mutant) []mutant {
	return slices.CompactFunc(slices.Clone(patches), func(a, b mutant) bool { return a.Name == b.Name })
}

// perWorkload returns each bug once for each of its workloads.
func perWorkload(bugs []mutant) (all []mutant) {
	for _, m := range bugs {
		for workload := range strings.SplitSeq(m.Workload, ",") {
			m.Workload = workload
			all = append(all, m)
		}
	}
	return all
}

// searchWithTorture runs seeds until a verdict has the bug's sign. A run cannot be repeated
// exactly without the bug, so the sign is what ties a failure to it.
func (s *settings) searchWithTorture(ctx context.Context, dir string, m mutant) result {
	began := time.Now()
	c := result{mutant: m}
	for ; c.Seeds < tortureRuns && c.Err == nil && !c.found(); c.Seeds++ {
		c.Seed = s.first + c.Seeds
		var run string
		if run, c.Err = os.MkdirTemp("", "paxos-torture-"); c.Err != nil {
			break
		}
		switch c.Message, c.Err = runTorture(ctx, dir, run, m, c.Seed); {
		case strings.Contains(c.Message, m.Sign):
			c.Check = m.Faults[0]
		case c.Message != "":
			fmt.Fprintf(os.Stderr, "%-26s seed %d fails in another way, see %s: %s\n", m.Name, c.Seed, run, c.Message)
			continue // the fault may be a real one, so its folder stays
		case c.Err != nil && ctx.Err() == nil:
			c.Err = fmt.Errorf("see %s: %w", run, c.Err)
			continue
		}
		c.Err = errors.Join(c.Err, os.RemoveAll(run))
	}
	c.Took = time.Since(began)
	return c
}

// runTorture runs a seed in the folder run with the programs in dir, and returns the explanation if a check has failed.
func runTorture(ctx context.Context, dir, run string, m mutant, seed uint64) (string, error) {
	args := []string{
		"torture", "--json", "--dir", run, "--seed", strconv.FormatUint(seed, 10), "--workload", m.Workload,
		"--nemesis", strings.Join(m.Faults, ","),
		"--time-limit", tortureLimit, "--nemesis-interval", "100ms", "--rate", "50", "--concurrency", "2",
	}
	args = append(args, m.Flags...)
	if m.Workload == "kv" {
		args = append(args, "--program", filepath.Join(dir, "kvnode"))
	}
	cmd := exec.CommandContext(ctx, filepath.Join(dir, "paxos"), args...)
	cmd.Env = append(os.Environ(), envPlanted+"="+m.Name)
	var errOut strings.Builder
	cmd.Stderr = &errOut
	out, err := cmd.Output()
	if err == nil {
		return "", nil
	}
	var verdict struct{ Explanation string }
	if json.Unmarshal(out, &verdict) != nil {
		return "", fmt.Errorf("run seed %d: %w\n%s", seed, err, &errOut)
	}
	return verdict.Explanation, nil
}
