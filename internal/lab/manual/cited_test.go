package manual

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/doctest"
)

// releasedPaths are the pages and sections that the messages, help texts and alerts of releases 0.1 to 0.3 cite,
// each with its place in the manual, relative to docs.
var releasedPaths = map[string]string{
	"docs/engine.md":                     "library/engine.md",
	"docs/engine.md, Images":             "reference/engine.md#images",
	"docs/engine.md, Large commands":     "reference/engine.md#large-commands",
	"docs/http-api.md":                   "reference/http-api.md",
	"docs/maelstrom.md":                  "internals/maelstrom.md",
	"docs/metrics.md":                    "reference/metrics.md",
	"docs/operations.md":                 "servers/operations.md",
	"docs/recovery.md":                   "reference/recovery.md",
	"docs/recovery.md, A host's journal": "reference/recovery.md#a-hosts-journal",
	"docs/recovery.md, Wiped stores":     "reference/recovery.md#wiped-stores",
	"docs/retention.md":                  "servers/retention.md",
	"docs/simulator.md":                  "internals/simulator.md",
	"docs/torture.md":                    "internals/torture.md",
}

// oldPathsPage has the table that leads from releasedPaths to the text. No other page may cite them.
const oldPathsPage = "docs/reference/upgrade-old.md"

// oldPathRow matches a row of that table: the old path, and the text and target of the link to the new one.
var oldPathRow = regexp.MustCompile("(?m)^\\| `(docs/[^`]+)` \\| \\[([^]]+)\\]\\(([^)]+)\\)")

func TestPathsThatReleasesCiteLeadOn(t *testing.T) {
	all, page := pages(t), &doctest.Page{Path: oldPathsPage}
	missing := maps.Clone(releasedPaths)
	for _, m := range oldPathRow.FindAllStringSubmatch(read(t, oldPathsPage), -1) {
		old, text, target := m[1], m[2], m[3]
		want, ok := missing[old]
		if !ok {
			t.Errorf("%s: the row for %q is a duplicate, or is not in releasedPaths", oldPathsPage, old)
			continue
		}
		delete(missing, old)
		if text != want || path.Join(path.Dir(oldPathsPage), target) != "docs/"+want {
			t.Errorf("%s: the row for %q has [%s](%s), want a link to %s", oldPathsPage, old, text, target, want)
		}
		if err := doctest.CheckLink(root(t), all, page, doctest.Link{Target: target}); err != nil {
			t.Errorf("the row for %q: %v", old, err)
		}
	}
	for old := range missing {
		t.Errorf("%s has no row for %q", oldPathsPage, old)
	}
}

// cited matches the path of a page, and the name of a section after it: (docs/reference/recovery.md, Wiped stores).
// After a word and a slash, "docs/" belongs to the address of another site.
var cited = regexp.MustCompile(`(?:[^\w/]|\.\./)docs/([a-z/-]+\.md)(?:, "?([A-Z][\w' -]+)[)".])?`)

// Messages, help texts and comments must cite pages and sections that exist.
func TestPagesThatTheSourceCitesAreThere(t *testing.T) {
	found := 0
	for _, file := range sourceFiles(t) {
		text := read(t, file)
		if file == oldPathsPage {
			text = oldPathRow.ReplaceAllString(text, "")
		}
		for _, m := range cited.FindAllStringSubmatch(text, -1) {
			found++
			name, section := m[1], m[2]
			page, err := os.ReadFile(filepath.Join(root(t), "docs", name))
			if err != nil {
				t.Errorf("%s cites docs/%s, which has moved or does not exist", file, name)
			} else if section != "" && !strings.Contains(string(page), "# "+section+"\n") {
				t.Errorf("%s cites the section %q, which docs/%s does not have", file, section, name)
			}
		}
	}
	if found == 0 {
		t.Error("no file cites a page")
	}
}

// sourceFiles returns the text files of the product, without its tests. It needs no Git repository.
func sourceFiles(t *testing.T) (files []string) {
	t.Helper()
	extensions := []string{".go", ".js", ".html", ".py", ".sh", ".yaml", ".json", ".conf", ".pml", ".md"}
	source := os.DirFS(root(t))
	err := fs.WalkDir(source, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if e.IsDir() {
			_, err := fs.Stat(source, name+"/docs")
			otherRelease := err == nil // torture.md has the reader unpack one here
			if otherRelease || slices.Contains([]string{".git", "bin", "dist", "node_modules", "testdata", "paxos-torture"}, e.Name()) {
				return filepath.SkipDir
			}
			return nil
		}
		script := e.Name() == "Makefile" || filepath.Base(filepath.Dir(name)) == ".ci"
		if script || slices.Contains(extensions, filepath.Ext(name)) && !strings.HasSuffix(name, "_test.go") {
			files = append(files, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// releaseRow matches a row of the table of releases, and the commit in it.
var releaseRow = regexp.MustCompile("(?m)^\\| [0-9.]+ \\| `([0-9a-f]+)` \\|")

// releaseCommits returns the commits of the releases, from the oldest on.
func releaseCommits(t *testing.T) (commits []string) {
	t.Helper()
	for _, row := range releaseRow.FindAllStringSubmatch(read(t, "docs/reference/upgrade.md"), -1) {
		commits = append(commits, row[1])
	}
	if len(commits) == 0 {
		t.Fatal("docs/reference/upgrade.md has no table of releases")
	}
	return commits
}

// One table gives each release a number, and all other text uses that number.
func TestOnlyOneTableNamesTheCommitsOfReleases(t *testing.T) {
	for _, commit := range releaseCommits(t) {
		var places []string
		for _, p := range pages(t) {
			for _, line := range p.Lines {
				if strings.Contains(line, commit) {
					places = append(places, p.Path)
				}
			}
		}
		if !slices.Equal(places, []string{"docs/reference/upgrade.md"}) {
			t.Errorf("the commit %s must be in the table of docs/reference/upgrade.md, and nowhere else; it is in %v", commit, places)
		}
	}
}
