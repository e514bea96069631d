package manual

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A new dependency of the packages that other programs import must be intended, and be in the manual.
func TestTheManualHasTheDependenciesOfImporters(t *testing.T) {
	manual := read(t, "docs/library/engine.md")
	var stated []string // a row has only the modules that it adds to the row above
	for _, name := range []string{"server/listclient", "engine"} {
		_, row, found := strings.Cut(manual, "\n| `"+name+"` | ")
		if !found {
			t.Fatalf("docs/library/engine.md has no row for %s", name)
		}
		row, _, _ = strings.Cut(row, "\n")
		for _, m := range inBackticks.FindAllStringSubmatch(row, -1) {
			stated = append(stated, m[1])
		}
		slices.Sort(stated)
		if got := modulesOf(t, "./"+name); !slices.Equal(got, stated) {
			t.Errorf("%s: docs/library/engine.md has the modules\n%v, a program with it has\n%v", name, stated, got)
		}
	}
}

var inBackticks = regexp.MustCompile("`([^`]+)`")

// modulesOf returns the other modules that a program on Linux contains if it imports a package.
func modulesOf(t *testing.T, name string) []string {
	t.Helper()
	cmd := exec.Command("go", "list", "-buildvcs=false", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}", name)
	cmd.Dir, cmd.Env = root(t), append(os.Environ(), "GOOS=linux")
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	modules := strings.Fields(string(out))
	slices.Sort(modules)
	return slices.Compact(modules)
}
