package store

import (
	"path/filepath"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/ensure"
	"paxos/vfs"
)

func TestARepairFindsAStoreThatARebuildHasHalfMoved(t *testing.T) {
	dir := t.TempDir()
	ensure.NoError(t, vfs.OS{}.MkdirAll(filepath.Join(dir, datadir.Moving, datadir.Identity)))
	folder, _, err := lockStore(dir)
	ensure.NoError(t, err)
	defer folder.Close()
	if !datadir.HasStore(dir) {
		t.Error("the store is not put back")
	}
}
