//go:build integration

package torture

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/lab/testutil/needs"
)

func TestADiskIsFilledFreedAndGoneAndNobodyElseSeesIt(t *testing.T) {
	needs.SkipIf(t, disksPossible())
	points, folder := filepath.Join(t.TempDir(), "disks"), filepath.Join(t.TempDir(), "data", "server-1")
	d, err := newDisks(points, tmpfs, tmpfs)
	ok(t, err)
	t.Cleanup(d.close)
	ok(t, d.linkStore(0, folder))
	file := filepath.Join(folder, "file")
	ok(t, os.WriteFile(file, []byte("kept"), 0o644))

	ok(t, d.fill(0, 0))
	ok(t, d.fill(0, 0)) // a full disk can be filled again
	if err := os.WriteFile(filepath.Join(folder, "more"), []byte("x"), 0o644); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("on a full disk: %v", err)
	}
	ok(t, d.linkStore(1, folder+"-2"))
	ok(t, os.WriteFile(filepath.Join(folder+"-2", "more"), []byte("x"), 0o644)) // not full
	ok(t, d.free(0))
	ok(t, d.free(0))
	ok(t, os.WriteFile(filepath.Join(folder, "more"), []byte("x"), 0o644))

	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if ok(t, err); strings.Contains(string(mounts), belowTemp(points)) {
		t.Errorf("this process sees the mounts:\n%s", mounts)
	}
	ok(t, d.copyStore(0, folder))
	d.close()
	if text, err := os.ReadFile(file); string(text) != "kept" {
		t.Errorf("store not kept: %q, %v", text, err)
	}
	if _, err := os.Stat(points); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("mount points not removed: %v", err)
	}
	if _, err := os.Stat(folder + "-2"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("other disk not removed: %v", err)
	}
}

func TestAWipedMemberStaysOnItsDisk(t *testing.T) {
	needs.SkipIf(t, disksPossible())
	folder := filepath.Join(t.TempDir(), "server-1")
	w := &world{fleet: newPlayed(t, 1, ""), disks: disksIn(t, t.TempDir(), tmpfs)}
	w.fleet.members[0].spec.Store = folder
	ok(t, errors.Join(w.disks.linkStore(0, folder), os.Mkdir(filepath.Join(folder, "old"), 0o755)))
	ok(t, errors.Join(w.wipeVolume(0), os.MkdirAll(filepath.Join(folder, "new"), 0o755)))
	if found, err := os.ReadDir(w.disks.store(0)); len(found) != 1 || found[0].Name() != "new" {
		t.Errorf("the disk has %v, %v", found, err)
	}
}

// belowTemp returns the end of a test's path, without TMPDIR. The kernel may spell that
// part differently: it resolves links, and escapes spaces in the table of mounts.
func belowTemp(path string) string { return strings.TrimPrefix(path, os.TempDir()) }
