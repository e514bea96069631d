package main

import (
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/internal/base/stats"
)

const root = "../../../.."

// It also fails if a planted line does not stand exactly once in its file.
func TestTheCopiesWithTheBugsAreGo(t *testing.T) {
	checkCopies(t, mutants())
	checkCopies(t, parse(tortureBugs))
}

func checkCopies(t *testing.T, patches []mutant) {
	for _, file := range files(patches) {
		source, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		planted, err := plant(file, string(source), patches)
		if err != nil {
			t.Error(err)
			continue
		}
		if _, err := parser.ParseFile(token.NewFileSet(), file, planted, 0); err != nil {
			t.Error(err)
		}
		if a, b := strings.Count(string(source), "\n"), strings.Count(planted, "\n"); a != b {
			t.Errorf("%s has %d lines, its copy %d", file, a, b)
		}
	}
}

func TestABugCanHavePatchesInSeveralFiles(t *testing.T) {
	patches := parse("= a.go\nx sign=it_broke: what\n- a()\n+ b()\n= c.go\n- c()\n+\n")
	want := []mutant{
		{Name: "x", What: "what", Sign: "it broke", File: "a.go", Line: "a()", Planted: "b()"},
		{Name: "x", What: "what", Sign: "it broke", File: "c.go", Line: "c()"},
	}
	if !reflect.DeepEqual(patches, want) || len(distinct(patches)) != 1 {
		t.Errorf("%+v", patches)
	}
}

func TestTortureHasFoundEachOfItsBugs(t *testing.T) {
	table, err := os.ReadFile(filepath.Join(root, tortureDocs))
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range distinct(parse(tortureBugs)) {
		if m.Sign == "" || !strings.Contains(string(table), "`"+m.Name+"`") {
			t.Errorf("%s has no sign, or is not in %s: go run ./internal/lab/sim/planted -torture -record", m.Name, tortureDocs)
		}
	}
}

func TestTheNamesOfPlantedBugsDiffer(t *testing.T) {
	seen := map[string]bool{}
	for _, m := range mutants() {
		if seen[m.Name] || !regexp.MustCompile(`^[a-z-]+$`).MatchString(m.Name) {
			t.Errorf("name %q", m.Name)
		}
		seen[m.Name] = true
		if m.What == "" || m.Line == m.Planted || m.Rule < 0 || m.Rule > 14 {
			t.Errorf("%s: %+v", m.Name, m)
		}
	}
}

func TestALineAndItsBugStandInOneLine(t *testing.T) {
	for _, c := range []struct{ line, bug, want string }{
		{"f(a)", "g(b)", `if planted == "x" { g(b) } else { f(a) }`},
		{"f(a) // why", "", `if planted == "x" {  } else { f(a) }`},
		{"return a", "return b", `if planted == "x" { return b } else { return a }`},
		{"v := f()", "v := g()", `v := f(); if planted == "x" { v = g() }`},
		{"if a < b {", "if false {", `if planted == "x" && (false) || !(planted == "x") && (a < b) {`},
		{"case a < b:", "case false:", `case planted == "x" && (false) || !(planted == "x") && (a < b):`},
		{"if v, ok := f(); ok {", "if v, ok := f(); !ok {", `if v, ok := f(); planted == "x" && (!ok) || !(planted == "x") && (ok) {`},
		{"for i := 0; i < n; i++ {", "for i := 0; i <= n; i++ {", `for i := 0; planted == "x" && (i <= n) || !(planted == "x") && (i < n); i++ {`},
		{"if err := f(); err != nil {", "if err := error(nil); err != nil {",
			`if err := plantedOr(planted == "x", func() error { return error(nil) }, func() error { return f() }); err != nil {`},
	} {
		got, err := mutant{Name: "x", Line: c.line, Planted: c.bug}.switched()
		if err != nil || got != c.want {
			t.Errorf("%q and %q: %v\n%s, want\n%s", c.line, c.bug, err, got, c.want)
		}
	}
	if got, err := (mutant{Line: "if a {", Planted: "if v := f(); v {"}).switched(); err == nil {
		t.Errorf("heads of different forms were merged into %q", got)
	}
}

func TestALineThatIsNotThereOnceIsRefused(t *testing.T) {
	m := mutant{Name: "x", File: "f.go", Line: "f(a)", Planted: "g(b)"}
	for _, c := range []struct{ source, want string }{
		{"f(a)\nf(b)\n\tf(a)", "more than once, at 1 and 3"},
		{"f(b)", "does not stand there any more"},
	} {
		if got, err := plant("f.go", c.source, []mutant{m}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %v, %q", c.source, err, got)
		}
	}
}

func TestASeedIsKnownForEveryPlantedBug(t *testing.T) {
	known := readRecord()
	for name := range known {
		if _, ok := find(mutants(), name); !ok {
			t.Errorf("there is no planted bug %s", name)
		}
	}
	var seeds []uint64
	for _, m := range mutants() {
		seeds = append(seeds, known[m.Name].Seed)
		if known[m.Name].Seed == 0 {
			t.Errorf("no seed is known that catches %s: go run ./internal/lab/sim/planted -only %[1]s -record", m.Name)
		}
	}
	if slices.Max(seeds) > 10_000 || stats.Median(seeds) >= 200 {
		t.Errorf("the simulator needs too many seeds: up to %d, and %d in the median", slices.Max(seeds), stats.Median(seeds))
	}
}

func TestTheDocsTellWhatIsKnown(t *testing.T) {
	if told, err := readRecord().insertTable(page); err != nil || told != page {
		t.Errorf("%s: the table does not match bugs.txt: go run ./internal/lab/sim/planted -only NAME -record (%v)", docsFile, err)
	}
}
