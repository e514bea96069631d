package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/inspect"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/lab/testbed"
	"paxos/internal/sys/platform"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/storage"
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
			if store, _ := left.Best(); !strings.Contains(fmt.Sprint(store.CheckVerdict()), filepath.Join(dir, mark)) {
				t.Errorf("the error of a backup or export: %v", store.CheckVerdict())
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

// hugeCluster has stores that fit on no volume.
type hugeCluster struct{ askedCluster }

func (hugeCluster) Status(context.Context, string) (listclient.Status, error) {
	return listclient.Status{DatabaseBytes: 1 << 60}, nil
}

func TestThePlanOfARepairNeedsRoomForTheListOfTheCluster(t *testing.T) {
	dir := t.TempDir()
	makeStore(t, dir, 2, 12)
	source, err := OpenStopped(dir)
	must(t, err)
	defer source.Close()
	j := &Join{Folder: take(t, dir), Cluster: hugeCluster{askedCluster{newFakeCluster()}}, Address: "127.0.0.1:2", Source: source}
	if err := j.Plan(t.Context(), &Plan{}); !errors.Is(err, rebuilds.ErrNoRoom) {
		t.Error(err)
	}
}

func TestANewClusterPrefersAListThatHasNotDiverged(t *testing.T) {
	diverged := t.TempDir()
	other := t.TempDir()
	id := makeStore(t, diverged, 1, 12)
	makeStore(t, other, 2, 11)
	must(t, os.WriteFile(filepath.Join(diverged, datadir.DivergedFile), []byte(id.Store.String()), 0o644))
	left := Survivors{Folders: []*Folder{take(t, diverged), take(t, other)}}
	var p Plan
	must(t, left.Look(&p))
	defer left.Close()
	if best, _ := left.Best(); best.dir != other || len(p.Lost) != 1 {
		t.Errorf("it takes %s, and loses %q", best.dir, p.Lost)
	}
}

func TestAListThatHasDivergedLendsNoChunk(t *testing.T) {
	best, diverged, sound := t.TempDir(), t.TempDir(), t.TempDir()
	makeStore(t, best, 1, 33)
	id := makeStore(t, diverged, 2, 24)
	makeStore(t, sound, 4, 24)
	must(t, os.WriteFile(filepath.Join(diverged, datadir.DivergedFile), []byte(id.Store.String()), 0o644))
	rotChunk(t, best, 0)
	if p, _ := found(t, true, best, diverged, sound); !strings.Contains(p.text(), "is taken from "+sound) {
		t.Error(p.text())
	}
}

// withUnusedSegment returns a stopped store whose chunk is in segment 1, and whose replay begins after segment 2.
func withUnusedSegment(t *testing.T) (dir string, id storage.Identity) {
	dir = t.TempDir()
	s, _, err := open(dir, identity(2), true)
	must(t, err)
	state := newList()
	commit := func(rec protocol.Record) {
		var b storage.Batch
		b.Add(rec)
		must(t, s.Commit(&b))
	}
	for i := protocol.Instance(1); i <= 12; i++ {
		v := vote(1, i)
		commit(&protocol.Voted{Vote: v})
		state.Apply(i, v.Value, &protocol.Effects{})
	}
	for s.Covered().Segment < 3 {
		commit(&protocol.Voted{Vote: vote(1, 12)})
	}
	closed := state.TakeEntries()[0]
	in := s.DB.Find(closed.Entries)
	in.Before, in.After = closed.FrameOf(in.Extend)
	id = s.Identity()
	must(t, s.Close(&storage.Checkpoint{Covers: s.Covered(), Applied: 12, Head: state.AppendHead(nil), ChunkCount: 1, Chunks: []storage.Chunk{{InLog: in}}}))
	return dir, id
}

func TestAllToolsAgreeWithAStartAboutAMissingFile(t *testing.T) {
	for name, starts := range map[string]bool{
		"log/0000000000000001.wal": false, // has the chunk
		"log/0000000000000002.wal": false, // has nothing of use
		"log/0000000000000003.wal": false,
		"log/0000000000000004.wal": true, // prepared
		"log":                      false,
		"identity":                 false,
	} {
		t.Run(name, func(t *testing.T) {
			dir, id := withUnusedSegment(t)
			must(t, os.Rename(filepath.Join(dir, name), filepath.Join(t.TempDir(), "gone")))
			if damaged := verify(t, dir); (damaged == 0) != starts {
				t.Errorf("verify has %d findings", damaged)
			}
			left := Survivors{Folders: []*Folder{take(t, dir)}}
			must(t, left.Look(&Plan{}))
			if there, _, err := left.StillThere(func(string) bool { return false }); err != nil || (len(there) > 0) != starts {
				t.Errorf("new-cluster counts on %q: %v", there, err)
			}
			must(t, errors.Join(left.Close(), left.Folders[0].Close()))
			s, _, err := open(dir, id, false)
			if (err == nil) != starts {
				t.Errorf("a start: %v", err)
			}
			if err == nil {
				must(t, s.Close(nil))
			}
		})
	}
}

func TestCutTailRepairsALogWithAGapBeforeTheCheckpoint(t *testing.T) {
	dir, _ := withUnusedSegment(t)
	must(t, os.Remove(filepath.Join(dir, "log/0000000000000002.wal")))
	d, err := Examine(take(t, dir))
	must(t, err)
	defer d.Store.Close()
	if p := d.Begin(); p.Idle || strings.Contains(p.text(), "no longer needed") || d.Log.Damage != nil { // no vote is missing
		t.Error(p.text())
	}
}

func TestAFolderWhoseLockFileIsDeletedStaysInUse(t *testing.T) {
	dir := t.TempDir()
	s, _, err := open(dir, makeStore(t, dir, 2, 12), false)
	must(t, err)
	defer s.Close(nil)
	must(t, os.Remove(filepath.Join(dir, datadir.Lock)))
	if _, err := Take(dir); !errors.Is(err, storage.ErrLocked) {
		t.Errorf("a repair: %v", err)
	}
	if _, err := rebuilds.LockReadOnly(dir); !errors.Is(err, storage.ErrLocked) {
		t.Errorf("a repair that only reads it: %v", err)
	}
}
