package manual

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// guidesToTheCode are the pages that lead a reader to single functions.
var guidesToTheCode = []string{"README.md", "docs/course/concepts.md", "docs/internals/architecture.md"}

var (
	// declared matches the declaration of a function or method: its receiver's type, and its name.
	declared = regexp.MustCompile(`(?m)^func (?:\((?:\w+ )?\*?(\w+)(?:\[.*?\])?\) )?(\w+)`)
	// qualified matches `Type.Method`, `package.Function` and `package.Type.Method`.
	qualified = regexp.MustCompile("`(\\w+(?:\\.\\w+){1,2})`")
	// linkedName matches a link from the name of a function or test to a Go file.
	linkedName = regexp.MustCompile("\\[`([\\w.]+)`\\]\\(([^)]+\\.go)\\)")
)

// functionsOf returns the functions of a Go file, under each name by which a page may cite them.
func functionsOf(t *testing.T, file string) (names []string) {
	t.Helper()
	for _, m := range declared.FindAllStringSubmatch(read(t, file), -1) {
		name := strings.TrimPrefix(m[1]+"."+m[2], ".")
		names = append(names, name, path.Base(path.Dir(file))+"."+name)
	}
	return names
}

func TestTheFunctionsThatTheGuidesNameAreThere(t *testing.T) {
	var functions []string
	for _, file := range sourceFiles(t) {
		if path.Ext(file) == ".go" {
			functions = append(functions, functionsOf(t, file)...)
		}
	}
	for _, page := range guidesToTheCode {
		names := qualified.FindAllStringSubmatch(read(t, page), -1)
		if len(names) == 0 {
			t.Errorf("%s names no function", page)
		}
		for _, m := range names {
			if name := m[1]; path.Ext(name) != ".go" && !slices.Contains(functions, name) {
				t.Errorf("%s: there is no function %s", page, name)
			}
		}
	}
}

func TestALinkedFunctionIsInTheLinkedFile(t *testing.T) {
	found := 0
	for _, p := range pages(t) {
		for _, m := range linkedName.FindAllStringSubmatch(read(t, p.Path), -1) {
			name, file := m[1], path.Join(path.Dir(p.Path), m[2])
			if path.Ext(name) == ".go" || path.Base(file) == "doc.go" { // it names a file or a package
				continue
			}
			found++
			if !slices.Contains(functionsOf(t, file), name) {
				t.Errorf("%s: %s is not in %s", p.Path, name, file)
			}
		}
	}
	if found == 0 {
		t.Error("no page links to a function")
	}
}

func TestTheReadmeMapsEveryFolderOfGoSource(t *testing.T) {
	table := section(t, "README.md", "The source")
	missing := make(map[string]bool)
	for _, file := range sourceFiles(t) {
		folder, _, nested := strings.Cut(file, "/")
		if nested && path.Ext(file) == ".go" && !strings.Contains(table, "[`"+folder+"`]("+folder+")") {
			missing[folder] = true
		}
	}
	for folder := range missing {
		t.Errorf("the README's section \"The source\" lacks the folder %s", folder)
	}
}
