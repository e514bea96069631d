package manual

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// layers are those of architecture.md, from the bottom. A package belongs to the layer of its longest
// prefix, and may import its own layer and those below. So the product never imports tooling.
var layers = []struct {
	name     string
	prefixes []string
}{
	{"vocabulary", []string{"protocol", "internal/base", "internal/core/version", "internal/base/histogram", "internal/core/large/reference", "internal/core/section"}},
	{"cores", []string{"acceptor", "proposer", "learner", "client", "list", "internal/core/control", "internal/core/fetch", "internal/core/health", "internal/core/large", "internal/core/meeting", "internal/core/notes"}},
	{"system", []string{"internal/sys", "internal/sys/httpx", "internal/sys/config", "internal/sys/input", "internal/sys/logger", "vfs"}},
	{"disk and network", []string{"wal", "storage", "transport", "internal/folder/datadir", "internal/folder/diskread", "internal/folder/rebuilds", "internal/folder/skippable", "internal/peers/sleep"}},
	{"runtime", []string{"node", "inspect"}},
	{"interfaces", []string{"engine", "server", "recovery/backup", "play/page", "internal/peers/discovery", "internal/peers/reach"}},
	{"operations", []string{"recovery", "examples"}},
	{"local clusters", []string{"internal/lab/local"}},
	{"benchmarks", []string{"internal/lab/bench"}},
	{"verification", []string{"internal/lab", "sim", "enginetest", "play"}},
	{"program", []string{"cmd"}},
	{"tests", []string{"internal/lab/testutil", "harness", "sdk"}},
}

// deterministic are the prefixes of the packages that the simulator must be able to repeat.
var deterministic = []string{"protocol", "acceptor", "proposer", "learner", "client", "list", "internal/core/control", "internal/core/fetch", "internal/core/health", "internal/core/meeting", "node/internal/machine"}

// outsideWorld are the packages of the standard library that these must not import.
var outsideWorld = []string{"os", "net", "syscall", "runtime", "context", "crypto/rand", "math/rand"}

func hasPathPrefix(path, prefix string) bool {
	return path == prefix || strings.HasPrefix(path, prefix+"/")
}

// layerOf returns the index of a package's layer, or -1 if it has none.
func layerOf(path string) int {
	layer, longest := -1, 0
	for i, l := range layers {
		for _, prefix := range l.prefixes {
			if hasPathPrefix(path, prefix) && len(prefix) > longest {
				layer, longest = i, len(prefix)
			}
		}
	}
	return layer
}

func TestImportsPointDown(t *testing.T) {
	cmd := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./...")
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
