//go:build !playwasm

package site

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/needs"
)

func TestTheSourceIsFoundAfterItHasMoved(t *testing.T) {
	root, err := filepath.Abs("../../../..")
	if err != nil {
		t.Fatal(err)
	}
	gone := filepath.Join(t.TempDir(), "old", "internal", "lab", "play", "site", "compile.go")
	if got := sourceAbove(gone, "paxos/trimmed.go", filepath.Join(root, "bin", "paxos")); got != root {
		t.Errorf("found %q, want %q", got, root)
	}
	if got := sourceAbove(gone, ""); got != "" {
		t.Errorf("found %q", got)
	}
}

func TestABuildReportsItsProgressAndKeepsItsErrors(t *testing.T) {
	packages := slices.Repeat([]string{"fmt"}, 60)
	var reports []string
	messages := followBuild(strings.NewReader(strings.Join(packages, "\n")+"\nno space left\n"), packages, func(r string) { reports = append(reports, r) })
	if len(reports) != buildReports || reports[0] != "  package 6 of 60" || !slices.Equal(messages, []string{"no space left"}) {
		t.Errorf("reports %q, messages %q", reports, messages)
	}
}

func TestTheProgramIsBuiltInACheckoutThatGitRefuses(t *testing.T) {
	needs.Linux(t, "a script plays Git")
	dir := t.TempDir()
	files := fstest.MapFS{
		".git/HEAD": {},
		"git":       {Data: []byte("#!/bin/sh\necho 'detected dubious ownership' >&2\nexit 128\n"), Mode: 0o755},
		"go.mod":    {Data: []byte("module other\n")},
		"main.go":   {Data: []byte("package main\n")},
	}
	ensure.NoError(t, os.CopyFS(dir, files))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("GOENV", "off") // the user's own settings could hide the fault
	_, err := tool(t.Context(), dir, "list", "-f", "{{.Stale}}")
	ensure.NoError(t, err)
}
