package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
)

// settings holds the values of the flags.
type settings struct {
	only    string
	check   bool
	build   string
	most    uint64
	workers int
	record  bool
	torture bool
	first   uint64

	// for the program with the bugs, which runs as a child process
	seeds  string
	shape  string
	faults string
}

func main() {
	var s settings
	flag.StringVar(&s.only, "only", "", "names of bugs, apart by commas; default: all")
	flag.BoolVar(&s.check, "check", false, "try each bug at its known seed; only where that does not show it, hunt")
	flag.StringVar(&s.build, "build", "", "only build the program paxos with all bugs in it, under this name")
	flag.Uint64Var(&s.most, "most", 10_000, "the last seed that is tried for each bug")
	flag.IntVar(&s.workers, "workers", 1, "bugs that are hunted at the same time")
	flag.BoolVar(&s.record, "record", false, "write the seeds that were found to internal/lab/sim/planted/README.md, or torture.md")
	flag.BoolVar(&s.torture, "torture", false, "search for the bugs of torture.txt, with real processes")
	flag.Uint64Var(&s.first, "first", 1, "with -torture: the first seed")
	flag.StringVar(&s.seeds, "seeds", "", "A..B: run these seeds in this very process, until one fails; what hunts is made of")
	flag.StringVar(&s.shape, "shape", "", "with -seeds: roles or servers")
	flag.StringVar(&s.faults, "faults", "", "with -seeds: kinds of fault, apart by commas")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := s.run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "planted:", err)
		os.Exit(1)
	}
}

func (s *settings) run(ctx context.Context) error {
	switch {
	case s.seeds != "":
		return s.runSeeds(ctx, os.Stdout)
	case s.build != "":
		return build(ctx, s.build, "./cmd/paxos", mutants())
	case s.torture:
		return s.huntWithTorture(ctx)
	}
	chosen, err := s.chosen(mutants())
	if err != nil {
		return err
	}
	return s.searchAll(ctx, chosen)
}

// chosen returns the mutants that -only selects.
func (s *settings) chosen(all []mutant) ([]mutant, error) {
	if s.only == "" {
		return all, nil
	}
	var chosen []mutant
	for name := range strings.SplitSeq(s.only, ",") {
		m, ok := find(all, name)
		if !ok {
			return nil, fmt.Errorf("there is no planted bug %q", name)
		}
		chosen = append(chosen, m)
	}
	return chosen, nil
}

// searchAll searches for the chosen bugs and prints the table.
func (s *settings) searchAll(ctx context.Context, chosen []mutant) error {
	dir, err := os.MkdirTemp("", "paxos-planted-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	program := dir + "/planted"
	if err := build(ctx, program, "./internal/lab/sim/planted", mutants()); err != nil {
		return err
	}
	known := readRecord()
	catches := s.searchEach(ctx, program, chosen, known)
	for _, c := range catches {
		if c.found() {
			known[c.Name] = knownSeed{c.Seed, c.Check}
		}
	}
	fmt.Print(known.table(chosen))
	if s.record && ctx.Err() == nil {
		err = known.write(ctx)
	}
	return errors.Join(err, ctx.Err(), errorForMissed(catches))
}

// mutant is a planted bug, which replaces one line.
type mutant struct {
	// Name is the value of PAXOS_PLANTED that selects the bug.
	Name string
	// Rule is the safety rule of docs/internals/protocol.md that the bug breaks; 0 if it breaks
	// a step of recovery instead.
	Rule int
	// What describes the bug in the table.
	What string
	// File is the path of the source file, relative to the module's root.
	File string
	// Line is the original line, without surrounding white space. It must occur
	// exactly once in File.
	Line string
	// Planted replaces Line.
	Planted string
	// Shape is the shape of cluster that can show the bug; empty: any.
	Shape string
	// Faults are the kinds of fault in a search; nil: all. Fewer kinds find a seed
	// sooner if the bug needs a rare coincidence.
	Faults []string
	// Workload is that of `paxos torture`, for a bug of torture.txt.
	Workload string
	// Flags are added to the command line of `paxos torture`.
	Flags []string
	// Sign is a part of the verdict of a torture run that has found the bug.
	Sign string
}

//go:embed bugs.txt
var bugs string

// mutants returns the planted bugs that the simulator finds.
func mutants() []mutant { return parse(bugs) }

// parse parses a list of bugs. Each is a line of options and a one-line patch, below the name of
// its file. In torture.txt, further patches may follow, which become mutants with the same name.
func parse(list string) (all []mutant) {
	file := ""
	for line := range strings.Lines(list) {
		switch line = strings.TrimSuffix(line, "\n"); {
		case line == "":
		case line[0] == '=':
			file = line[2:]
		case line[0] == '-':
			if last := all[len(all)-1]; last.Line != "" {
				last.File = file
				all = append(all, last)
			}
			all[len(all)-1].Line = line[2:]
		case line[0] == '+':
			all[len(all)-1].Planted = strings.TrimPrefix(line[1:], " ")
		default:
			all = append(all, parseOptions(file, line))
		}
	}
	return all
}

// parseOptions parses NAME [rule=N] [shape=SHAPE] [faults=KIND,...] [workload=NAME,...] [flags=--NAME=VALUE,...] [sign=SOME_WORDS]: WHAT.
func parseOptions(file, line string) mutant {
	head, what, _ := strings.Cut(line, ": ")
	options := strings.Fields(head)
	m := mutant{Name: options[0], What: what, File: file}
	for _, option := range options[1:] {
		switch key, value, _ := strings.Cut(option, "="); key {
		case "rule":
			m.Rule, _ = strconv.Atoi(value)
		case "shape":
			m.Shape = value
		case "workload":
			m.Workload = value
		case "flags":
			m.Flags = strings.Split(value, ",")
		case "sign":
			m.Sign = strings.ReplaceAll(value, "_", " ")
		case "faults":
			m.Faults = strings.Split(value, ",")
		default:
			panic("planted: unknown option " + option)
		}
	}
	return m
}

// find returns the mutant with the given name.
func find(all []mutant, name string) (mutant, bool) {
	if i := slices.IndexFunc(all, func(m mutant) bool { return m.Name == name }); i >= 0 {
		return all[i], true
	}
	return mutant{}, false
}
