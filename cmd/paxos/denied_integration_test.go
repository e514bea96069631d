//go:build integration

package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/sys/system"
)

// What root creates in the folder of a service must belong to the service.
func TestRootKeepsTheOwnerOfAFolder(t *testing.T) {
	needs.Root(t)
	t.Parallel()
	const service = 65534
	top, address := t.TempDir(), freeAddress(t)
	ok(t, os.Chown(top, service, service))
	dir, restored, files := filepath.Join(top, "data"), filepath.Join(top, "new", "data"), t.TempDir()
	cluster, backup := filepath.Join(files, "servers"), filepath.Join(files, "backup")
	writeFile(t, cluster, address)
	server := program(t, files, "server", "--cluster", cluster, "--node", address, "--data-dir", dir, "--init", "--reserve", "0")
	given(t, "", "append", cluster, "7", "--timeout", "180")
	server.stopCleanly()
	ok(t, os.Remove(filepath.Join(dir, datadir.Lock)))
	given(t, "", "backup", dir, backup)
	given(t, "", "member", "move", dir, freeAddress(t))
	given(t, "", "restore", backup, restored, "--node", address, "--new-cluster", "--yes")
	given(t, "", "repair", "rebuild", dir, "--from", backup, "--id", "2", "--yes")
	ok(t, filepath.Walk(top, func(path string, info fs.FileInfo, err error) error {
		if owner, _ := system.Owner(info); err == nil && owner != service {
			t.Errorf("%s belongs to user %d", path, owner)
		}
		return err
	}))

	// The service must not gain a file of root by linking to it.
	ok(t, os.Remove(filepath.Join(restored, datadir.Lock)))
	ok(t, os.Symlink(cluster, filepath.Join(restored, datadir.Lock)))
	given(t, "", "repair", "cut-tail", restored, "--dry-run")
	info, err := os.Stat(cluster)
	ok(t, err)
	if owner, _ := system.Owner(info); owner != 0 {
		t.Errorf("the target of a link belongs to user %d", owner)
	}
}
