package manual

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// row is a line in one of the index's tables.
type row struct {
	section  string // the heading above it
	first    bool   // it has a number: the reader needs it before running the interface in earnest
	path     string // relative to docs
	question string
}

var indexed = regexp.MustCompile(`^\| (?:(\d*) ?\| )?\[[^\]]+\]\(([^)]+\.md)\) \| ([^?]*\?)`)

func index(t *testing.T) (rows []row) {
	t.Helper()
	section := ""
	for line := range strings.Lines(read(t, "docs/README.md")) {
		if heading, ok := strings.CutPrefix(line, "## "); ok {
			section = strings.TrimSpace(heading)
		}
		if m := indexed.FindStringSubmatch(line); m != nil {
			rows = append(rows, row{section: section, first: m[1] != "", path: m[2], question: m[3]})
		}
	}
	return rows
}

// read returns the text of a file, whose name is relative to the root of the source.
func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root(t), name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The index lists each page once, in the section of its folder, and with the question that is its title.
func TestEveryPageIsInTheIndex(t *testing.T) {
	listed := make(map[string][]row)
	for _, r := range index(t) {
		listed[r.path] = append(listed[r.path], r)
	}
	for _, p := range pages(t) {
		name, inManual := strings.CutPrefix(p.Path, "docs/")
		if !inManual || path.Base(name) == "README.md" {
			continue
		}
		switch rows := listed[name]; {
		case len(rows) != 1:
			t.Errorf("docs/README.md lists %s %d times", name, len(rows))
		case strings.ToLower(rows[0].section) != path.Dir(name):
			t.Errorf("docs/README.md lists %s under %s, which is not its folder", name, rows[0].section)
		case p.Lines[0] != "# "+rows[0].question:
			t.Errorf("%s begins with %q, not with its question in the index", p.Path, p.Lines[0])
		}
	}
}

// The README, and the numbered pages of Start and of one interface, are all that its user must read.
func TestEachInterfaceTakesUnder6000Words(t *testing.T) {
	words := make(map[string]int)
	for _, r := range index(t) {
		if r.first {
			words[r.section] += len(strings.Fields(read(t, "docs/"+r.path)))
		}
	}
	common := len(strings.Fields(read(t, "README.md"))) + words["Start"]
	for _, section := range []string{"Servers", "Library", "Course"} {
		total := common + words[section]
		t.Logf("%s: %d words", section, total)
		if words[section] == 0 || total >= 6000 {
			t.Errorf("%s: the numbered pages have %d words, and %d with the README and Start; want some, and under 6,000 in all", section, words[section], total)
		}
	}
}
