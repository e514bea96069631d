//go:build !playwasm

package site

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestTheSourceIsFoundAfterItHasMoved(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	gone := filepath.Join(t.TempDir(), "old", "play", "site", "compile.go")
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
