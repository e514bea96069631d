package rebuilds

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
)

func TestAStoreWithALinkIsRefusedBeforeAnyChange(t *testing.T) {
	for _, name := range append(datadir.Parts(), datadir.Rebuilds, datadir.Repair, datadir.Restored) {
		dir := t.TempDir()
		fill(t, dir, "old", name)
		must(t, os.Symlink(filepath.Join(t.TempDir(), "not mounted"), filepath.Join(dir, name)))
		f := crashing(t, dir, 0)
		_, err := f.Replace(Replacement{Aside: "aside"})
		for _, err := range []error{err, CheckWritable(dir)} {
			if !errors.Is(err, ErrUnmovable) || !strings.Contains(err.Error(), filepath.Join(dir, name)+" is a symbolic link") {
				t.Errorf("%s: %v", name, err)
			}
		}
		must(t, f.Close())
	}
}

func TestALinkToTheDataFolderOrBesideTheStoreIsNoObstacle(t *testing.T) {
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	must(t, CheckMovable(link)) // a repair creates a missing folder
	fill(t, dir, "old")
	must(t, errors.Join(os.Symlink(dir, link), os.Symlink("elsewhere", filepath.Join(dir, "notes"))))
	must(t, CheckMovable(link))
}
