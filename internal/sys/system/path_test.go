//go:build unix

package system

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestAnAnchoredPathNamesTheSameFileBehindALink(t *testing.T) {
	elsewhere, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	work := filepath.Join(elsewhere, "work")
	if err := errors.Join(os.Mkdir(work, 0o700), os.Symlink(work, link), os.WriteFile(filepath.Join(elsewhere, "file"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	t.Chdir(link)
	path := Anchor("../file")
	t.Chdir(t.TempDir())
	if _, err := os.Stat(path); err != nil {
		t.Error(err)
	}
}
