package main

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"paxos/internal/base/stats"

	"golang.org/x/sync/errgroup"

	"paxos/internal/lab/sim"
)

// build builds a command with all planted bugs. A search builds this command,
// which has the fewest packages to rebuild.
func build(ctx context.Context, program, command string, patches []mutant) error {
	root, err := moduleRoot(ctx)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "paxos-overlay-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	file, err := overlay(root, dir, patches)
	if err != nil {
		return err
	}
	if program, err = filepath.Abs(program); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-overlay", file, "-o", program, command)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build the program with the planted bugs: %w\n%s", err, out)
	}
	return nil
}

func moduleRoot(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("go env GOMOD: %w", err)
	}
	mod := strings.TrimSpace(string(out))
	if filepath.Base(mod) != "go.mod" {
		return "", errors.New("not in the module: run it from a folder of the source")
	}
	return filepath.Dir(mod), nil
}

// outcome is the result of running seeds. The program with the bugs passes it to
// its parent process.
type outcome struct {
	Seeds   uint64 // number of seeds run
	Events  uint64
	Seed    uint64 // the failed seed, if Check is not empty
	Check   string // the failed check
	Message string
}

// runSeeds runs seeds in this process until one fails, and prints the outcome.
func (s *settings) runSeeds(ctx context.Context, out io.Writer) error {
	var from, to uint64
	if n, err := fmt.Sscanf(s.seeds, "%d..%d", &from, &to); n != 2 || err != nil || from > to {
		return fmt.Errorf("-seeds %s: want A..B", s.seeds)
	}
	options := sim.Options{Shape: s.shape}
	if s.faults != "" {
		options.Faults = strings.Split(s.faults, ",")
	}
	m := sim.RunMany(ctx, sim.ManyOptions{Run: options, From: from, To: to})
	o := outcome{Seeds: m.Seeds, Events: m.Events}
	if r := m.First(); r != nil {
		o.Seed, o.Check, o.Message = r.Seed, r.Failure.Check, r.Failure.Message
	}
	return json.NewEncoder(out).Encode(o)
}

// result is the result of the search for a bug.
type result struct {
	mutant
	outcome
	Took time.Duration
	Was  uint64 // the seed in the table; 0: none
	Err  error  // why there is no outcome
}

func (c *result) found() bool { return c.Err == nil && c.Check != "" }

// searchEach searches for bugs, s.workers at a time, and returns the results in
// the order of chosen.
func (s *settings) searchEach(ctx context.Context, program string, chosen []mutant, known record) []result {
	catches := make([]result, len(chosen))
	var clean cleanRuns
	var hunts errgroup.Group
	hunts.SetLimit(max(s.workers, 1))
	for i, m := range chosen {
		hunts.Go(func() error {
			catches[i] = s.search(ctx, program, &clean, m, known[m.Name].Seed)
			fmt.Fprintln(os.Stderr, &catches[i])
			return nil
		})
	}
	_ = hunts.Wait() // errors are in the results
	return catches
}

// search runs seeds until one catches the bug.
func (s *settings) search(ctx context.Context, program string, clean *cleanRuns, m mutant, was uint64) result {
	began := time.Now()
	c := result{mutant: m, Was: was}
	if s.check && was != 0 {
		c.try(ctx, program, clean, was, was)
	}
	for from := uint64(1); c.Err == nil && c.Check == "" && from <= s.most; from = c.Seed + 1 {
		if c.try(ctx, program, clean, from, s.most); c.Seed == 0 {
			break
		}
	}
	c.Took = time.Since(began)
	return c
}

// try runs seeds until one fails. A failure does not count if the seed also fails without the bug.
func (c *result) try(ctx context.Context, program string, clean *cleanRuns, from, to uint64) {
	if c.outcome, c.Err = runPlanted(ctx, program, c.mutant, from, to); c.Err != nil || c.Check == "" {
		return
	}
	without, err := clean.run(ctx, program, c.mutant, c.Seed)
	if c.Err = err; without.Check != "" {
		c.Check = ""
	}
}

// cleanRuns runs seeds without a bug, and each only once, because many bugs are caught by the same seed.
type cleanRuns struct {
	runs sync.Map // of func() (outcome, error), by seed, shape and faults
}

// run returns the outcome of a seed with the shape and faults of m, but without its bug.
func (c *cleanRuns) run(ctx context.Context, program string, m mutant, seed uint64) (outcome, error) {
	m.Name = ""
	key := fmt.Sprintf("%d %q %q", seed, m.Shape, m.Faults)
	once, _ := c.runs.LoadOrStore(key, sync.OnceValues(func() (outcome, error) { return runPlanted(ctx, program, m, seed, seed) }))
	return once.(func() (outcome, error))()
}

// patience is the time limit for one call of runPlanted, because a bug may cause an endless run.
const patience = 3 * time.Hour

// runPlanted runs seeds with a bug, in a child process.
func runPlanted(ctx context.Context, program string, m mutant, from, to uint64) (o outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "-seeds", fmt.Sprintf("%d..%d", from, to),
		"-shape", m.Shape, "-faults", strings.Join(m.Faults, ","))
	cmd.Env = append(os.Environ(), envPlanted+"="+m.Name)
	var errOut bytes.Buffer
	cmd.Stderr = &errOut
	out, err := cmd.Output()
	if err != nil {
		lines := strings.Split(strings.TrimSpace(errOut.String()), "\n")
		return o, fmt.Errorf("run seeds %d to %d: %w\n%s", from, to, err, strings.Join(lines[max(len(lines)-30, 0):], "\n"))
	}
	return o, json.Unmarshal(out, &o)
}

// String describes a result in one line.
func (c *result) String() string {
	took := c.Took.Round(100 * time.Millisecond)
	switch {
	case c.Err != nil:
		return fmt.Sprintf("%-26s %v", c.Name, c.Err)
	case c.Check == "":
		return fmt.Sprintf("%-26s NOT CAUGHT in %s", c.Name, took)
	}
	moved := ""
	if c.Was != 0 && c.Was != c.Seed {
		moved = fmt.Sprintf(" (was seed %d: run -record)", c.Was)
	}
	message, _, _ := strings.Cut(c.Message, "\n")
	return fmt.Sprintf("%-26s seed %d, in %s%s, %s: %.160s", c.Name, c.Seed, took, moved, c.Check, message)
}

// errorForMissed returns an error if any bug was not caught.
func errorForMissed(catches []result) error {
	n := 0
	for _, c := range catches {
		if !c.found() {
			n++
		}
	}
	if n > 0 {
		return fmt.Errorf("%d of %d planted bugs were not caught", n, len(catches))
	}
	return nil
}

// table returns the table of the given bugs for internal/lab/sim/planted/README.md.
func (r record) table(of []mutant) string {
	var t strings.Builder
	fmt.Fprint(&t, "| planted bug | rule | file | shape | seed | seen by |\n| --- | --- | --- | --- | --- | --- |\n")
	var seeds []uint64
	for _, m := range of {
		seed, check := "not caught", ""
		if k, ok := r[m.Name]; ok {
			seed, check = fmt.Sprint(k.Seed), k.Check
			seeds = append(seeds, k.Seed)
		}
		fmt.Fprintf(&t, "| `%s`: %s | %s | `%s` | %s | %s | %s |\n", m.Name, m.What, m.rule(), m.File, cmp.Or(m.Shape, "any"), seed, check)
	}
	if len(seeds) > 0 {
		fmt.Fprintf(&t, "\n%d of %d caught; seeds needed: median %d, most %d.\n", len(seeds), len(of), stats.Median(seeds), slices.Max(seeds))
	}
	return t.String()
}

func (m mutant) rule() string {
	if m.Rule == 0 {
		return ""
	}
	return fmt.Sprint(m.Rule)
}

// docsFile holds the table of the bugs, which -record rewrites. The path is
// relative to the module's root.
const docsFile = "internal/lab/sim/planted/README.md"

//go:embed README.md
var page string

// knownSeed is a seed that catches a bug, and the check that fails.
type knownSeed struct {
	Seed  uint64
	Check string
}

// record holds the known seeds, by the names of the bugs.
type record map[string]knownSeed

// readRecord parses the table. A bug that was not caught has no entry.
func readRecord() record {
	known := record{}
	for line := range strings.Lines(page) {
		name, _, isBug := strings.Cut(strings.TrimPrefix(line, "| `"), "`: ")
		cells := strings.Split(strings.TrimSuffix(line, " |\n"), " | ")
		if seed, err := strconv.ParseUint(cells[max(len(cells)-2, 0)], 10, 64); isBug && err == nil {
			known[name] = knownSeed{seed, cells[len(cells)-1]}
		}
	}
	return known
}

// write updates the table in docsFile.
func (r record) write(ctx context.Context) error {
	root, err := moduleRoot(ctx)
	if err != nil {
		return err
	}
	docs, err := os.ReadFile(filepath.Join(root, docsFile))
	if err != nil {
		return err
	}
	updated, err := r.insertTable(string(docs))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(root, docsFile), []byte(updated), 0o644)
}

// Markers around the table in docsFile.
const (
	tableBegins = "<!-- planted bugs, written by go run ./internal/lab/sim/planted -record -->\n"
	tableEnds   = "<!-- end of planted bugs -->\n"
)

// insertTable replaces the table in the text of docsFile.
func (r record) insertTable(docs string) (string, error) {
	before, rest, begins := strings.Cut(docs, tableBegins)
	_, after, ends := strings.Cut(rest, tableEnds)
	if !begins || !ends {
		return "", fmt.Errorf("%s: the marks around the table of planted bugs are missing", docsFile)
	}
	return before + tableBegins + "\n" + r.table(mutants()) + "\n" + tableEnds + after, nil
}
