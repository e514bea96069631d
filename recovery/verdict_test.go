package recovery

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/inspect"
	"paxos/internal/datadir"
	"paxos/internal/rebuilds"
	"paxos/internal/sys/platform"
	"paxos/internal/verify/testbed"
)

func TestAllToolsAgreeThatAMarkedStoreCannotStart(t *testing.T) {
	for _, mark := range []string{datadir.OutdatedFile, datadir.DivergedFile, datadir.DisplacedFile, datadir.Moved} {
		t.Run(mark, func(t *testing.T) {
			dir := t.TempDir()
			id := makeStore(t, dir, 2, 12)
			must(t, os.WriteFile(filepath.Join(dir, mark), []byte(id.Store.String()), 0o644))
			if _, _, err := open(dir, id, false); err == nil {
				t.Fatal("it starts")
			}
			if damaged := verify(t, dir); damaged != 1 {
				t.Errorf("verify has %d findings", damaged)
			}

			left := Survivors{Folders: []*Folder{take(t, dir)}}
			must(t, left.Look(&Plan{}))
			if there, _, err := left.StillThere(func(string) bool { return false }); err != nil || len(there) > 0 {
				t.Errorf("new-cluster counts on %q: %v", there, err)
			}
			if store, _ := left.Best(); !strings.Contains(strings.Join(store.Unknown(), ""), filepath.Join(dir, mark)) {
				t.Errorf("the notes of a backup or export: %q", store.Unknown())
			}
			must(t, errors.Join(left.Close(), left.Folders[0].Close()))

			must(t, join(t, dir, dir, newFakeCluster(), "127.0.0.1:2", true))
			mustHave(t, dir, 0) // the list is not carried over
			if damaged := verify(t, dir); damaged != 0 {
				t.Errorf("after the rebuild, verify has %d findings", damaged)
			}
		})
	}
}

func verify(t *testing.T, dir string) (damaged int) {
	folder, err := inspect.Open(dir, inspect.Options{})
	must(t, err)
	defer folder.Close()
	sum, err := folder.Verify(t.Context(), func(inspect.Finding) {})
	must(t, err)
	return sum.Damaged
}

func TestARepairWithoutRoomChangesNoMember(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		makeStore(t, dir, 2, 12)
		platform.Of(dir).(*testbed.Volume).Resize(2 * rebuilds.StoreBytes(dir))
		c := newFakeCluster()
		if err := join(t, dir, dir, c, "127.0.0.1:2", true); !errors.Is(err, rebuilds.ErrNoRoom) || len(c.told) > 0 {
			t.Errorf("%v, and the cluster received %q", err, c.told)
		}
	})
}
