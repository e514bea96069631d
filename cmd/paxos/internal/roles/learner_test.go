package roles

import (
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/folder/datadir"
)

func TestAnUnreadableIdentityIsNotAnotherStore(t *testing.T) {
	dir := t.TempDir()
	_, err := storeID(dir)
	ok(t, err)
	ok(t, os.Mkdir(filepath.Join(dir, datadir.Identity), 0o700)) // it opens, but each read fails
	if id, err := storeID(dir); err == nil {
		t.Errorf("the store is %s", id)
	}
}
