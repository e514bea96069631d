package storage

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAStoreEndsWhenItsFilesAreNoLongerInPlace(t *testing.T) {
	remove := func(name string) func(string) error {
		return func(dir string) error { return os.RemoveAll(filepath.Join(dir, name)) }
	}
	for name, displace := range map[string]func(dir string) error{
		"folder":   remove(""),
		"identity": remove(IdentityName),
		"database": remove(DatabaseName),
		"log":      remove(LogName),
		"segment":  remove(firstSegment),
		"moved":    func(dir string) error { return os.Rename(dir, dir+"-moved") },
		"replaced by a copy": func(dir string) error {
			return errors.Join(os.Rename(dir, dir+"-moved"), os.CopyFS(dir, os.DirFS(dir+"-moved")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := onDisk(t, filepath.Join(t.TempDir(), "store"))
			defer w.store.Close(nil)
			must(t, w.commit(vote(1, 1)))
			must(t, w.store.CheckFolder())
			must(t, displace(w.real))
			if err := w.store.CheckFolder(); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), w.real) {
				t.Errorf("check: %v", err)
			}
			if err := w.commit(vote(1, 2)); !errors.Is(err, ErrCorrupt) {
				t.Errorf("the next commit: %v", err)
			}
		})
	}
}
