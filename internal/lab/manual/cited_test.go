package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// cited matches the path of a page, and the name of a section after it: (docs/reference/recovery.md, Wiped stores).
// After a word and a slash, "docs/" belongs to the address of another site.
var cited = regexp.MustCompile(`(?:[^\w/]|\.\./)docs/([a-z/-]+\.md)(?:, "?([A-Z][\w' -]+)[)".])?`)

// Messages, help texts and comments must cite pages and sections that exist.
func TestPagesThatTheSourceCitesAreThere(t *testing.T) {
	found := 0
	for _, file := range sourceFiles(t) {
		text := read(t, file)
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
