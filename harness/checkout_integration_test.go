//go:build integration

package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/needs"
)

// Git for Windows converts line endings at checkout unless .gitattributes prevents
// it. Bash under WSL would then reject the scripts, and fixtures would differ.
func TestACheckoutOnWindowsKeepsScriptsAndFixturesAsTheyAre(t *testing.T) {
	needs.Programs(t, "git")
	attributes, err := os.ReadFile("../.gitattributes")
	must(t, err)
	dir := t.TempDir()
	files := map[string]string{
		".gitattributes": string(attributes), "run.sh": "#!/bin/bash\ntrue\n", "harness/paxos.conf": "ttl 1\n", "README.md": "a\nb\n", "main.go": "package a\n",
		"wal/testdata/lf": "a\nb\n", "wal/testdata/crlf": "a\r\nb\r\n", "wal/testdata/mixed": "a\r\nb\n",
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, []byte(text), 0o644))
	}
	git := func(args ...string) {
		t.Helper()
		cmd := exec.Command("git", append([]string{"-C", dir, "-c", "core.autocrlf=true", "-c", "core.safecrlf=false"}, args...)...)
		cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_CONFIG_NOSYSTEM=1")
		for i, env := range cmd.Env { // for example from a hook
			if strings.HasPrefix(env, "GIT_DIR=") || strings.HasPrefix(env, "GIT_INDEX_FILE=") || strings.HasPrefix(env, "GIT_WORK_TREE=") {
				cmd.Env[i] = "IGNORED="
			}
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}
	git("init", "--quiet")
	git("add", ".")
	for name := range files {
		must(t, os.Remove(filepath.Join(dir, name)))
	}
	git("checkout", "--quiet", "--", ".")
	for name, want := range files {
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != want {
			t.Errorf("%s is checked out as %.40q, %v; want %.40q", name, got, err, want)
		}
	}
}
