package testbed

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"paxos/internal/sys/platform"
	"paxos/storage/kv"
	"paxos/vfs"
)

func newVolume(t *testing.T) *Volume { return NetworkOf(t).Mount(t, t.TempDir()) }

func (v *Volume) path() string { return filepath.Join(v.Dir(), "file") }

func (v *Volume) wantContent(want string) {
	v.t.Helper()
	if got, err := os.ReadFile(v.path()); string(got) != want {
		v.t.Errorf("the file has %q, want %q: %v", got, want, err)
	}
}

func writeAt(f vfs.File, text string, offset int64) error {
	_, err := f.WriteAt([]byte(text), offset)
	return err
}

// openDB returns a function that stores a value of some length in a new database.
func openDB(t *testing.T, v *Volume) (put func(bytes int) error) {
	db, err := kv.OpenBolt(filepath.Join(v.Dir(), "db"), true)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return func(bytes int) error {
		value := make([]byte, bytes)
		rand.Read(value) // the file system may compress
		return db.Update(func(tx kv.Tx) error { return tx.Put("b", []byte("k"), value) })
	}
}

func TestAPowerCutLosesOnlyWhatWasNotSynced(t *testing.T) {
	Test(t, func(t *testing.T) {
		v := newVolume(t)
		put := openDB(t, v)
		f, err := vfs.OS{}.Create(v.path())
		must(t, err)
		must(t, writeAt(f, "synced", 0))
		other, err := vfs.OS{}.Open(v.path())
		must(t, err)
		must(t, other.Sync())
		must(t, errors.Join(writeAt(f, "lost, too", 3), writeAt(f, "again", 1), other.Close()))
		closed, err := vfs.OS{}.Create(v.path() + "2") // its write cannot be undone
		must(t, err)
		must(t, errors.Join(writeAt(closed, "kept", 0), closed.Close()))
		v.CutPower("a:1", func() {
			want(t, "a write", writeAt(f, "late", 0), errPower)
			want(t, "a sync", f.Sync(), errPower)
			want(t, "a sync of the folder", vfs.OS{}.SyncDir(v.Dir()), errPower)
			want(t, "a transaction", put(1), errPower)
			must(t, f.Close())
		})
		v.wantContent("synced")
		must(t, vfs.Replace(vfs.OS{}, v.path(), nil))
	})
}

func TestASmallVolumeFillsUp(t *testing.T) {
	Test(t, func(t *testing.T) {
		const size = 1 << 20
		v := newVolume(t)
		v.Resize(size)
		put := openDB(t, v)
		must(t, put(size/2))
		if space, err := platform.Of(v.path()).StatVolume(v.Dir()); err != nil || space.Size != size || space.Free > size/2 || space.Free < size/4 {
			t.Errorf("half full: %+v, %v", space, err)
		}
		f, err := vfs.OS{}.Create(v.path())
		must(t, err)
		defer f.Close()
		must(t, writeAt(f, "fits", 0))
		want(t, "an allocation", f.(vfs.Allocator).Allocate(size), syscall.ENOSPC)
		want(t, "a transaction", put(size), syscall.ENOSPC)
		want(t, "an append", writeAt(f, "more", vfs.BlockBytes), syscall.ENOSPC)
		want(t, "a write in place", writeAt(f, "FITS", 0), nil)
		want(t, "another volume", vfs.Replace(vfs.OS{}, newVolume(t).path(), make([]byte, size)), nil)
	})
}

func TestAVolumeIsPutBackToItsCopy(t *testing.T) {
	Test(t, func(t *testing.T) {
		v := newVolume(t)
		v.Resize(1 << 20)
		go vfs.Replace(vfs.OS{}, v.path(), []byte("old"))
		snapshot := v.Copy()
		must(t, vfs.Replace(vfs.OS{}, v.path(), []byte("new")))
		v.Resize(2 << 20)
		v.Swap(snapshot)
		v.wantContent("old")
		snapshot.wantContent("new")
		if v.size != 1<<20 || snapshot.size != 2<<20 {
			t.Errorf("the sizes are %d and %d", v.size, snapshot.size)
		}
	})
}

func TestOnlyTheFoldersOfARunningTestAreSimulated(t *testing.T) {
	real := t.TempDir()
	var simulated string
	Test(t, func(t *testing.T) {
		simulated = t.TempDir()
		if platform.Of(real) != (platform.OS{}) || platform.Of(simulated) == (platform.OS{}) {
			t.Errorf("the platforms are %T and %T", platform.Of(real), platform.Of(simulated))
		}
	})
	if platform.Of(simulated) != (platform.OS{}) {
		t.Error("the volume has outlived its test")
	}
}
