package manual

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/doctest"
)

// Links in the README and in all pages must lead to a file, and to a heading in it.
func TestEveryLinkLeadsSomewhere(t *testing.T) {
	all := pages(t)
	for _, p := range all {
		for _, l := range p.Links() {
			if err := doctest.CheckLink(root(t), all, p, l); err != nil {
				t.Error(err)
			}
		}
	}
}

// All drawings must have the same style, with colors for light and dark mode.
func TestDrawingsHaveOneStyle(t *testing.T) {
	files, err := fs.Glob(os.DirFS(root(t)), "docs/*/*.svg")
	files = slices.DeleteFunc(files, func(name string) bool { return strings.HasPrefix(name, "docs/comparison/") }) // plots
	if err != nil || len(files) < 3 {
		t.Fatalf("%d drawings, %v", len(files), err)
	}
	styles := make(map[string][]string)
	for _, name := range files {
		style := regexp.MustCompile(`(?s)<style>.*</style>`).FindString(read(t, name))
		styles[style] = append(styles[style], name)
	}
	if len(styles) > 1 || len(styles[""]) > 0 {
		t.Errorf("the drawings need one and the same <style>; these agree: %v", slices.Collect(maps.Values(styles)))
	}
}

// Go code in a page must be compiled and tested. Except for its indentation, it must be
// in the file that the page names. The same applies to any other block that names a file.
func TestGoCodeInTheBookIsTestedCode(t *testing.T) {
	for _, p := range pages(t) {
		for _, b := range p.Blocks {
			if b.Language != "go" && b.Source == "" {
				continue
			}
			text, err := os.ReadFile(filepath.Join(root(t), filepath.FromSlash(b.Source)))
			if b.Source == "" || err != nil {
				t.Errorf("%s:%d: it must name the file that it was taken from: <!-- from FILE --> (%v)", p.Path, b.Line, err)
			} else if !strings.Contains(flush(string(text)), flush(b.Text)) {
				t.Errorf("%s:%d: this code is not in %s:\n%s", p.Path, b.Line, b.Source, b.Text)
			}
		}
	}
}

// flush returns a text without its indentation.
func flush(text string) string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	return strings.Join(lines, "\n")
}

// Tests and fuzz targets that a page names must exist. "..." may replace the end of a name.
func TestTheTestsThatTheBookNamesAreThere(t *testing.T) {
	code := testCode(t)
	for _, p := range pages(t) {
		for i, line := range p.Lines {
			for _, m := range testName.FindAllStringSubmatch(line, -1) {
				name := m[1] + "("
				if m[2] != "" {
					name = m[1]
				}
				if !strings.Contains(code, "func "+name) {
					t.Errorf("%s:%d: there is no %s", p.Path, i+1, m[1])
				}
			}
		}
	}
}

var testName = regexp.MustCompile(`\b((?:Test|Fuzz)[A-Z]\w+)(\.\.\.)?`)

// testCode returns the text of all test files.
func testCode(t *testing.T) string {
	t.Helper()
	var code strings.Builder
	source := os.DirFS(root(t))
	err := fs.WalkDir(source, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(source, path)
		code.Write(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return code.String()
}

// Source files that a page names, like `wal/format.go`, must exist.
func TestTheFilesThatTheBookNamesAreThere(t *testing.T) {
	for _, p := range pages(t) {
		for i, line := range p.Lines {
			for _, m := range fileName.FindAllStringSubmatch(line, -1) {
				if _, err := os.Stat(filepath.Join(root(t), filepath.FromSlash(m[1]))); err != nil {
					t.Errorf("%s:%d: there is no file %s", p.Path, i+1, m[1])
				}
			}
		}
	}
}

var fileName = regexp.MustCompile("`([a-z][a-z0-9_]*(?:/[a-z0-9_]+)+\\.(?:go|sh|md|yaml|svg))`")

// docs/internals/architecture.md must link to each directory with Go code.
func TestTheMapHasEveryRoom(t *testing.T) {
	files, err := fs.Glob(os.DirFS(root(t)), "*/*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("found %d files: %v", len(files), err)
	}
	linked := make(map[string]bool)
	for _, p := range pages(t) {
		if p.Path != "docs/internals/architecture.md" {
			continue
		}
		for _, l := range p.Links() {
			linked[l.Target] = true
		}
	}
	for _, f := range files {
		if room := filepath.Base(filepath.Dir(f)); !linked["../../"+room] {
			t.Errorf("docs/internals/architecture.md does not mention %s", room)
			linked["../../"+room] = true // report it only once
		}
	}
}
