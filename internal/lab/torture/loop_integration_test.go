//go:build integration

package torture

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/lab/testutil/needs"
	"paxos/vfs"
)

// needPower skips the test unless this machine can cut the power on both file systems.
func needPower(t *testing.T) {
	t.Helper()
	needs.LongRun(t)
	needs.SkipIf(t, Possible(power))
	if usable, _ := loopFileSystems(); len(usable) < 2 {
		needs.SkipIf(t, errors.New("it needs both ext4 and XFS (Debian: apt-get install e2fsprogs xfsprogs)"))
	}
}

func disksIn(t *testing.T, dir string, fileSystems ...string) *disks {
	t.Helper()
	d, err := newDisks(filepath.Join(dir, disksFolder), fileSystems...)
	ok(t, err)
	t.Cleanup(d.close)
	return d
}

func TestACutLosesWhatIsNotSynced(t *testing.T) {
	needPower(t)
	d := disksIn(t, t.TempDir(), ext4, xfs)
	for i, fileSystem := range d.fileSystems {
		path := filepath.Join(d.root(i), "file")
		ok(t, vfs.Replace(vfs.OS{}, path, []byte("synced")))
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		ok(t, err)
		_, err = file.WriteString("cached")
		ok(t, errors.Join(err, file.Close(), os.Rename(path, path+".renamed")))
		ok(t, d.cut([]int{i}))
		if text, err := os.ReadFile(path); string(text) != "synced" {
			t.Errorf("%s: %q, %v", fileSystem, text, err)
		}
	}
}

// If the guard fails, this test must not reach the host's disk. So each path leads to a file system that the test has made.
func TestACutRefusesOtherFileSystems(t *testing.T) {
	needPower(t)
	const own, other = 0, 1
	d := disksIn(t, needs.Disk(t, "256m"), ext4, ext4)
	refuses := func(what string, err error) {
		t.Helper()
		if !errors.Is(err, errForeignDisk) {
			t.Errorf("%s: %v", what, err)
		}
		ok(t, vfs.Replace(vfs.OS{}, filepath.Join(d.root(other), "still-works"), nil))
	}
	refuses("a device with another image", (&loop{device: d.loops[other].device, image: d.loops[own].image}).shutDown(d.root(other)))
	refuses("a device that does not answer", (&loop{image: d.loops[other].image}).shutDown(d.root(other)))

	ok(t, d.inside("mount", "--bind", d.point(other), d.point(own)))
	refuses("a mount on top", d.cut([]int{own}))

	ok(t, errors.Join(d.inside("umount", d.point(own)), d.inside("umount", d.point(own))))
	refuses("an empty mount point", d.cut([]int{own}))

	ok(t, errors.Join(os.Remove(d.root(own)), os.Symlink(d.root(other), d.root(own))))
	refuses("a link", d.cut([]int{own}))
}
