package diskread

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/lab/testutil/baddisk"
	"paxos/vfs"
)

func TestWhatAFailedReadMeans(t *testing.T) {
	// Reads of the file and of its neighbor take turns. "x" fails, and the last letter repeats.
	for _, c := range []struct{ file, neighbor, want string }{
		{"x.", ".", "read"},
		{"xx.", ".", "read"},
		{"x", ".", "bad block"},
		{"x", "x", "outage"},
		{"xxxxxxx.", "x", "read"},
		{"x", "..x", "outage"},
		{"xxxxx.", "..x.", "read"},
		{"x", "xxxx.", "bad block"},
	} {
		mem := vfs.NewMem(1)
		if err := errors.Join(mem.MkdirAll("d/folder"), vfs.Replace(mem, "d/empty", nil),
			vfs.Replace(mem, "d/file", []byte("data")), vfs.Replace(mem, "d/neighbor", []byte("other"))); err != nil {
			t.Fatal(err)
		}
		reads := map[string]string{"d/file": c.file, "d/neighbor": c.neighbor, "d/empty": "."}
		data, err := ReadFile(&baddisk.FS{FS: mem, Fails: func(path string, _, _ int64) bool {
			next := reads[path]
			reads[path] = cmp.Or(next[1:], next)
			return next[0] == 'x'
		}}, "d/file", 100)
		if (string(data) == "data") != (c.want == "read") || errors.Is(err, syscall.EIO) == (c.want == "read") ||
			IsBadBlock(err) != (c.want == "bad block") || IsOutage(err) != (c.want == "outage") {
			t.Errorf("%+v: %q, %v", c, data, err)
		}
	}
}

func TestOneReadableFileShowsThatTheVolumeAnswers(t *testing.T) {
	mem := vfs.NewMem(1)
	err := mem.MkdirAll("d")
	for _, name := range []string{"bad1", "bad2", "good"} {
		err = errors.Join(err, vfs.Replace(mem, "d/"+name, []byte("data")))
	}
	if _, read := ReadFile(&baddisk.FS{FS: mem, Fails: baddisk.Files("bad")}, "d/bad1", 1); err != nil || !IsBadBlock(read) {
		t.Error(err, read)
	}
}

func TestAReadOfARealFileWaitsForItsVolume(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	if err := errors.Join(os.WriteFile(path, []byte("a"), 0o644), os.WriteFile(path+"2", []byte("b"), 0o644)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		pattern string
		is      func(error) bool
		waits   time.Duration
	}{{"file", IsBadBlock, 0}, {"file2", IsOutage, maxPauses * pause}} {
		baddisk.Hide(t, filepath.Join(dir, c.pattern))
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			if _, err := ReadFile(vfs.OS{}, path, 1); !c.is(err) || time.Since(began) != c.waits {
				t.Errorf("without %s: %v after %v", c.pattern, err, time.Since(began))
			}
		})
	}
}
