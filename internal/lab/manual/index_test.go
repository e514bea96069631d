package manual

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// indexed matches a row of the index: a page's path below docs, and its question.
	indexed = regexp.MustCompile(`(?m)^\| \[[^\]]+\]\(([^)]+\.md)\) \| ([^?\n]*\?)`)
	// linkedPage matches a link to a page, and its path.
	linkedPage = regexp.MustCompile(`\]\(([^)]+\.md)[#)]`)
)

// read returns the text of a file, whose name is relative to the root of the source.
func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root(t), name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// section returns the text below a heading of the second level.
func section(t *testing.T, file, heading string) string {
	t.Helper()
	_, text, found := strings.Cut(read(t, file), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", file, heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// linkedPages returns the pages to which a text links, in order, with their paths below docs.
func linkedPages(text string) (paths []string) {
	for _, m := range linkedPage.FindAllStringSubmatch(text, -1) {
		paths = append(paths, strings.TrimPrefix(m[1], "docs/"))
	}
	return paths
}

// The index lists each page once, with the question that is its title.
func TestEveryPageIsInTheIndex(t *testing.T) {
	questions := make(map[string][]string)
	for _, m := range indexed.FindAllStringSubmatch(read(t, "docs/README.md"), -1) {
		questions[m[1]] = append(questions[m[1]], m[2])
	}
	for _, p := range pages(t) {
		name, inManual := strings.CutPrefix(p.Path, "docs/")
		if !inManual || name == "README.md" {
			continue
		}
		switch listed := questions[name]; {
		case len(listed) != 1:
			t.Errorf("docs/README.md lists %s %d times", name, len(listed))
		case p.Lines[0] != "# "+listed[0]:
			t.Errorf("%s begins with %q, not with its question in the index", p.Path, p.Lines[0])
		}
	}
}

func TestTheReadmeAndTheIndexHaveTheSameFourUses(t *testing.T) {
	readme, index := linkedPages(section(t, "README.md", "Four uses")), linkedPages(section(t, "docs/README.md", "Four uses"))
	if len(readme) != 4 || !slices.Equal(readme, index) {
		t.Errorf("the README has the pages %v, and the index %v", readme, index)
	}
}

// The README, the first two pages and the index's row for one interface are all that its user must read.
// A page counts up to its section "Details".
func TestEachInterfaceTakesUnder6000Words(t *testing.T) {
	words := func(paths ...string) (n int) {
		for _, name := range paths {
			common, _, _ := strings.Cut(read(t, path.Join("docs", name)), "\n## Details\n")
			n += len(strings.Fields(common))
		}
		return n
	}
	start := section(t, "docs/README.md", "Start")
	first := words("../README.md") + words(linkedPages(start)[:2]...)
	for _, name := range []string{"the multicast roles", "list servers", "the library"} {
		row := regexp.MustCompile(`(?m)^\| ` + name + ` \|.*`).FindString(start)
		own := words(linkedPages(row)...)
		t.Logf("%s: %d words", name, first+own)
		if own == 0 || first+own >= 6000 {
			t.Errorf("%s: the pages have %d words, and %d with the README and the first two pages; want some, and under 6,000 in all", name, own, first+own)
		}
	}
}
