//go:build integration

package manual

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/doctest"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/needs"
)

// edit replaces a text in a file of the last release.
type edit struct{ file, old, new string }

// deliberateBreaks are the changes that users of the last release must make in their programs.
// Each names its step, a text of CHANGELOG.md. A new release empties the list.
var deliberateBreaks = []struct {
	step string
	edit edit
}{}

// releasedRuns has the way to run each folder of examples/: the page of the release that runs it, or a script and its output.
var releasedRuns = map[string]struct{ page, script, output string }{
	"kv":        {page: "examples/kv/README.md"},
	"seats":     {page: "docs/servers/building.md"},
	"outbox":    {page: "docs/servers/building.md"},
	"crashtest": {script: `go test -count=1 -vet=off ./examples/crashtest`},
	"raftfsm":   {script: `go test -C examples/raftfsm -count=1 -vet=off`},
	"hello":     {script: `go run ./examples/hello "my first value"`, output: "node 1 has 1 text\nnode 3 reads [\"my first value\"]\n"},
	"shards":    {script: `go run ./examples/shards > shards.out; grep -c ' moved ' shards.out`, output: "16\n"}, // it fails if a key is lost
	"minimal": {script: `go build -o minimal ./examples/minimal
		for id in 1 2 3; do echo "line $id" | ./minimal -id $id > minimal.$id & done
		for id in 1 2 3; do timeout 60 sh -c "until [ \$(wc -l < minimal.$id) = 3 ]; do sleep 0.05; done"; done
		cmp minimal.1 minimal.2; cmp minimal.1 minimal.3; sort minimal.1`, output: "line 1\nline 2\nline 3\n"},
}

// The examples/ and the Example functions of the last release must work with this source, in a module such as a user's.
func TestTheProgramsOfTheLastReleaseRun(t *testing.T) {
	needs.Namespaces(t, "ip", "mount")
	needs.Programs(t, "git", "curl")
	needs.Interpreter(t, "python3")
	binary, module := build(t), t.TempDir()
	copyLastRelease(t, module)
	for _, b := range deliberateBreaks {
		if b.step == "" || !strings.Contains(read(t, "CHANGELOG.md"), b.step) {
			t.Errorf("the break of %s needs its step in CHANGELOG.md, which lacks %q", b.edit.file, b.step)
		}
		b.edit.apply(t, module)
	}
	requireThisSource(t, module)

	runs := map[string]*doctest.Page{"Examples": scriptPage("Examples", "go test -count=1 -vet=off -p 1 $(go list ./... | grep -v /examples/)", "")}
	examples, err := os.ReadDir(filepath.Join(module, "examples"))
	ensure.NoError(t, err)
	for _, example := range examples {
		switch run := releasedRuns[example.Name()]; {
		case run.script != "":
			runs[example.Name()] = scriptPage(example.Name(), run.script, run.output)
		case run.page != "":
			text, err := os.ReadFile(filepath.Join(module, run.page))
			ensure.NoError(t, err)
			runs[run.page], err = doctest.Parse(run.page, string(text))
			ensure.NoError(t, err)
		default:
			t.Errorf("releasedRuns lacks examples/%s", example.Name())
		}
	}
	enter := scriptPage("the module", "cd '"+strings.ReplaceAll(module, "'", `'\''`)+"'", "")
	for name, run := range runs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runPages(t, binary, enter, run)
		})
	}
}

// copiedTests are the tests in examples/ that the manual offers to users.
var copiedTests = []string{"examples/crashtest/kill_test.go", "examples/crashtest/power_test.go", "examples/raftfsm/adapter_test.go"}

// copyLastRelease copies examples/ without its other tests, the files with Example functions, and the pages of the manual.
// It adds testdata/release, which replaces the Examples' helpers that use internal packages.
func copyLastRelease(t *testing.T, dir string) {
	t.Helper()
	commits := releaseCommits(t)
	last := commits[len(commits)-1]
	archive, err := exec.Command("git", "-C", root(t), "archive", "--format=zip", "-0", last).Output()
	if err != nil {
		t.Fatalf("git archive %s: %v; get the whole history with 'git fetch --unshallow'", last, err)
	}
	release, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	ensure.NoError(t, err)
	for _, f := range release.File {
		if f.FileInfo().IsDir() || strings.Contains("/"+f.Name, "/internal/") {
			continue
		}
		text, err := fs.ReadFile(release, f.Name)
		ensure.NoError(t, err)
		wanted := strings.HasPrefix(f.Name, "examples/") || strings.HasPrefix(f.Name, "docs/") && path.Ext(f.Name) == ".md"
		if strings.HasSuffix(f.Name, "_test.go") {
			wanted = bytes.Contains(text, []byte("\nfunc Example")) || slices.Contains(copiedTests, f.Name)
		}
		if wanted {
			ensure.NoError(t, os.MkdirAll(filepath.Join(dir, path.Dir(f.Name)), 0o755))
			ensure.NoError(t, os.WriteFile(filepath.Join(dir, f.Name), text, 0o644))
		}
	}
	ensure.NoError(t, os.CopyFS(dir, os.DirFS("testdata/release")))
}

func (e edit) apply(t *testing.T, dir string) {
	t.Helper()
	file := filepath.Join(dir, e.file)
	text, err := os.ReadFile(file)
	ensure.NoError(t, err)
	if n := strings.Count(string(text), e.old); n != 1 {
		t.Fatalf("%s of the last release has %q %d times, want once", e.file, e.old, n)
	}
	ensure.NoError(t, os.WriteFile(file, []byte(strings.Replace(string(text), e.old, e.new, 1)), 0o644))
}

// requireThisSource makes dir a module that requires this source, as the quick start shows. The Python client is this source's, too.
func requireThisSource(t *testing.T, dir string) {
	t.Helper()
	ensure.NoError(t, os.Symlink(filepath.Join(root(t), "sdk"), filepath.Join(dir, "sdk")))
	ensure.NoError(t, os.WriteFile(filepath.Join(dir, "go.sum"), []byte(read(t, "go.sum")), 0o644))
	for _, args := range [][]string{
		{"mod", "init", "user"},
		{"mod", "edit", "-require=paxos@v0.0.0", "-replace=paxos=" + root(t)},
		{"list", "-mod=mod", "-deps", "-test", "./..."},                        // adds the requirements, which the runs cannot download
		{"build", "-buildvcs=false", "./examples/..."},                         // once, before the runs would each compile the same packages
		{"-C", "examples/raftfsm", "mod", "edit", "-replace=paxos=" + root(t)}, // a module of its own
		{"-C", "examples/raftfsm", "list", "-mod=mod", "-deps", "-test"},
	} {
		cmd := ensure.Tied(t, exec.CommandContext(t.Context(), "go", args...))
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", cmd, err, out)
		}
	}
}

// scriptPage returns a page with one block of commands. Their output is checked unless it is "".
func scriptPage(name, script, output string) *doctest.Page {
	b := doctest.Block{Language: "sh", Text: script + "\n"}
	if output != "" {
		b.Answer = &doctest.Block{Language: "text", Text: output}
	}
	return &doctest.Page{Path: name, Blocks: []doctest.Block{b}}
}
