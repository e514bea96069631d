package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/needs"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// asOwner gives a directory to a user other than root. Until
// the test ends, its thread accesses files as that user.
func asOwner(t *testing.T, dir string) {
	t.Helper()
	if os.Geteuid() != 0 {
		return // the test already runs as such a user
	}
	const nobody = 65534
	for _, above := range []string{filepath.Dir(dir), filepath.Dir(filepath.Dir(dir))} {
		ok(t, os.Chmod(above, 0o755))
	}
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err == nil {
			err = os.Chown(path, nobody, nobody)
		}
		return err
	})
	ok(t, err)
	needs.FileUser(t, nobody)
}

// A command that is run as the wrong user must report that. The store
// and the disk are not damaged, and no vote may be lost because of it.
func TestWhatOneMayNotReadIsNotDamaged(t *testing.T) {
	for _, name := range []string{".", datadir.Identity, datadir.Database, datadir.Log, filepath.Join(datadir.Log, "0000000000000001.wal")} {
		t.Run(name, func(t *testing.T) {
			dir := makeStore(t)
			asOwner(t, dir)
			path := filepath.Join(dir, name)
			ok(t, os.Chmod(path, 0))
			t.Cleanup(func() { _ = os.Chmod(path, 0o700) }) // so that it can be removed
			for _, args := range [][]string{
				{"inspect", "store", dir}, {"inspect", "verify", dir}, {"inspect", "diff", dir, dir},
				{"repair", "cut-tail", dir, "--dry-run"}, {"repair", "new-cluster", dir, "--node", "127.0.0.1:1", "--dry-run"},
			} {
				code, stdout, stderr := call(t, "", args...)
				if code != cli.ExitRefused || !strings.Contains(stderr, "as the user to whom") || strings.Contains(stdout+stderr, "damaged") {
					t.Errorf("%v: exit code %d\n%s%s", args, code, stdout, stderr)
				}
			}
			_, _, err := storage.Open(storage.Options{Dir: dir, Want: storage.Identity{Cluster: 7, Role: 5, ID: 2}})
			if cli.StoreExitCode(err) != cli.ExitRefused || !strings.Contains(err.Error(), "as the user to whom") {
				t.Errorf("start with this store: exit code %d: %v", cli.StoreExitCode(err), err)
			}
		})
	}
}

// A node whose directory this user may not read must not be omitted silently from a comparison.
func TestAStoreThatOneMayNotReadIsNotLeftOut(t *testing.T) {
	top := filepath.Join(t.TempDir(), "nodes")
	for _, name := range []string{"server-1", "server-2", "server-3"} {
		makeStoreOf(t, filepath.Join(top, name), protocol.RoleServer, list.Options{})
	}
	asOwner(t, top)
	hidden := filepath.Join(top, "server-2")
	ok(t, os.Chmod(hidden, 0))
	t.Cleanup(func() { _ = os.Chmod(hidden, 0o700) }) // so that it can be removed
	failsWith(t, cli.ExitRefused, []string{"inspect", "diff", top}, hidden)
}
