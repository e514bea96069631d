//go:build !playwasm

package site

import (
	"path/filepath"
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
