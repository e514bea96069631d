package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// layers are those of architecture.md, from the bottom. A package belongs to the layer of its
// folder, and may import its own layer and those below. So the product never imports tooling.
var layers = []struct {
	name     string
	prefixes []string
}{
	{"vocabulary", []string{"protocol", "server/value", "internal/base"}},
	{"cores", []string{"acceptor", "proposer", "learner", "client", "list", "internal/core"}},
	{"system", []string{"vfs", "internal/sys"}},
	{"disk and network", []string{"wal", "storage", "internal/transport", "internal/folder"}},
	{"runtime", []string{"internal/node", "inspect"}},
	{"interfaces", []string{"engine", "server/listclient", "internal/apply", "internal/discovery", "internal/server"}},
	{"operations", []string{"internal/recovery", "examples"}},
	{"local clusters", []string{"internal/lab/local"}},
	{"benchmarks", []string{"internal/lab/bench"}},
	{"tooling", []string{
		"enginetest", "internal/lab/ailment", "internal/lab/fault", "internal/lab/history", "internal/lab/maelstrom",
		"internal/lab/play", "internal/lab/sim", "internal/lab/testbed", "internal/lab/torture", "internal/lab/transcript",
	}},
	{"program", []string{"cmd"}},
	{"tests", []string{"harness", "sdk", "internal/lab/manual", "internal/lab/testutil"}},
}

// deterministic are the prefixes of the packages that the simulator must be able to repeat.
var deterministic = []string{
	"protocol", "acceptor", "proposer", "learner", "client", "list", "internal/core", "internal/transport/sleep",
	"internal/node/machine", "internal/node/cores", "internal/node/founding", "internal/node/gate",
	"internal/node/compare", "internal/node/links",
	"internal/node/space", "internal/node/witness",
}

// outsideWorld are the packages of the standard library that these must not import.
var outsideWorld = []string{"os", "net", "syscall", "runtime", "context", "crypto/rand", "math/rand"}

func hasPathPrefix(path, prefix string) bool {
	return path == prefix || strings.HasPrefix(path, prefix+"/")
}

// layerOf returns the index of a package's layer, or -1 if it has none.
func layerOf(path string) int {
	for i, l := range layers {
		if slices.ContainsFunc(l.prefixes, func(prefix string) bool { return hasPathPrefix(path, prefix) }) {
			return i
		}
	}
	return -1
}

// A package that would rank differently from its folder belongs into another folder.
func TestNoLayerMakesAnException(t *testing.T) {
	var all []string
	for _, l := range layers {
		all = append(all, l.prefixes...)
	}
	for i, inner := range all {
		for j, outer := range all {
			if i != j && hasPathPrefix(inner, outer) {
				t.Errorf("%s has a layer of its own, but lies in %s", inner, outer)
			}
		}
	}
}

// A package that has moved would silently leave the check.
func TestTheDeterministicPackagesExist(t *testing.T) {
	for _, prefix := range deterministic {
		if _, err := os.Stat(filepath.Join(root(t), prefix)); err != nil {
			t.Error(err)
		}
	}
}

func TestImportsPointDown(t *testing.T) {
	cmd := exec.Command("go", "list", "-buildvcs=false", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./...")
	cmd.Dir, cmd.Env = root(t), append(os.Environ(), "GOOS=linux")
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	const module = "paxos/"
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		from := strings.TrimPrefix(fields[0], module)
		own := layerOf(from)
		if own < 0 {
			t.Errorf("%s has no layer: add it here and to architecture.md", from)
			continue
		}
		pure := slices.ContainsFunc(deterministic, func(prefix string) bool { return hasPathPrefix(from, prefix) })
		for _, imported := range fields[1:] {
			if to, ours := strings.CutPrefix(imported, module); ours && layerOf(to) > own {
				t.Errorf("%s (%s) imports %s, which is in the higher layer %q", from, layers[own].name, to, layers[layerOf(to)].name)
			}
			if pure && slices.Contains(outsideWorld, imported) {
				t.Errorf("%s must be deterministic, but imports %s", from, imported)
			}
		}
	}
}

// A program that uses only these packages needs neither the list nor another module.
func TestTheThreeRolesLinkNoListAndNoLibrary(t *testing.T) {
	out := goList(t, "-deps", "-f", `{{if not .Standard}}{{.ImportPath}}{{end}}`, "./acceptor", "./proposer", "./learner")
	for _, path := range strings.Fields(out) {
		if path == "paxos/list" || !hasPathPrefix(path, "paxos") {
			t.Errorf("acceptor, proposer or learner links %s", path)
		}
	}
}
