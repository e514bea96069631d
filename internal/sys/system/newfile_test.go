package system

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/lab/testutil/ensure"
)

var must = ensure.NoError

// refusing is a call that the file system lacks.
func refusing(errno syscall.Errno) move {
	return func(from, to string) error { return &os.LinkError{Op: "rename", Old: from, New: to, Err: errno} }
}

// What local disks, FAT, NFS, and file systems with neither call support.
var fileSystems = map[string][]move{
	"all calls":                      moves,
	"no hard links":                  {renameNew, refusing(syscall.EPERM), reserve},
	"no rename without replacing":    {refusing(syscall.EINVAL), link, reserve},
	"neither, by EPERM":              {refusing(syscall.EINVAL), refusing(syscall.EPERM), reserve},
	"neither, by ENOSYS, ENOTSUP":    {refusing(syscall.ENOSYS), refusing(syscall.EOPNOTSUPP), reserve},
	"neither, by EOPNOTSUPP, EMLINK": {refusing(syscall.EOPNOTSUPP), refusing(syscall.EMLINK), reserve},
}

func create(t *testing.T, path string, moves []move) *PartialFile {
	t.Helper()
	f, err := CreatePartial(path)
	must(t, err)
	f.moves = moves
	_, err = f.WriteString("new")
	must(t, err)
	return f
}

func TestACompleteFileGetsItsNameOnEveryFileSystem(t *testing.T) {
	for name, moves := range fileSystems {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "list.backup")
			f := create(t, path, moves)
			if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("before it is complete: %v", err)
			}
			must(t, f.Commit())
			must(t, f.Close())
			holds(t, path, "new")
			only(t, path)
		})
	}
}

func TestAFileThatCameMeanwhileIsNotReplacedAndTheNewOneIsKept(t *testing.T) {
	for name, moves := range fileSystems {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "list.backup")
			f := create(t, path, moves)
			must(t, os.WriteFile(path, []byte("old"), 0o644))
			err := f.Commit()
			if !errors.Is(err, fs.ErrExist) || !strings.Contains(err.Error(), f.Name()) {
				t.Errorf("error %v, want one that names %s", err, f.Name())
			}
			must(t, f.Close())
			holds(t, path, "old")
			holds(t, f.Name(), "new")
		})
	}
}

func TestACompleteFileIsKeptIfNothingCanRenameIt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "list.backup")
	f := create(t, path, []move{refusing(syscall.EINVAL), refusing(syscall.EPERM), refusing(syscall.EIO)})
	if err := f.Commit(); !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), f.Name()) {
		t.Errorf("error %v, want EIO and %s", err, f.Name())
	}
	must(t, f.Close())
	holds(t, f.Name(), "new")
}

func TestAnUnfinishedFileIsRemovedAndAnExistingOneRefusedAtOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "list.backup")
	must(t, create(t, path, moves).Close())
	must(t, os.WriteFile(path, []byte("old"), 0o644))
	if _, err := CreatePartial(path); !errors.Is(err, fs.ErrExist) {
		t.Errorf("error %v, want fs.ErrExist", err)
	}
	only(t, path)
}

func holds(t *testing.T, path, want string) {
	t.Helper()
	if text, err := os.ReadFile(path); err != nil || string(text) != want {
		t.Errorf("%s holds %q (%v), want %q", path, text, err, want)
	}
}

// only fails if anything else is in the folder.
func only(t *testing.T, path string) {
	t.Helper()
	files, err := os.ReadDir(filepath.Dir(path))
	must(t, err)
	if len(files) != 1 {
		t.Errorf("left in the folder: %v", files)
	}
}
