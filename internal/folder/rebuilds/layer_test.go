package rebuilds

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/vfs"
)

// layeredFiles is a store whose log has several files, and a folder.
var layeredFiles = []string{datadir.Database, datadir.Identity, "log/1.wal", "log/2.wal", "log/lost+found/1", "log/lost+found/2"}

func layeredStore(t *testing.T) (dir string) {
	dir = t.TempDir()
	for _, name := range layeredFiles {
		write(t, dir, name, "old")
	}
	return dir
}

func wantLayeredStore(t *testing.T, dir string) {
	t.Helper()
	for _, name := range layeredFiles {
		if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != "old" {
			t.Errorf("%s has %q: %v", name, got, err)
		}
	}
}

// onOverlay is stepsUntil on a file system that refuses to rename the folders of layeredStore.
func onOverlay(left int) func(string) error {
	step := stepsUntil(left)
	return func(what string) error {
		if what = filepath.ToSlash(what); strings.HasPrefix(what, "move log to ") || strings.HasPrefix(what, "move log/lost+found to ") {
			return syscall.EXDEV
		}
		return step(what)
	}
}

func TestALogThatCannotBeRenamedIsPutBackAfterACrashAtAnyStep(t *testing.T) {
	t.Parallel()
	for steps := 0; ; steps++ {
		for undoSteps := 0; ; undoSteps++ {
			dir := layeredStore(t)
			f := crashing(t, dir, 0)
			f.Step = onOverlay(steps)
			if _, err := f.Replace(Replacement{Aside: "aside"}); !errors.Is(err, errCrash) {
				must(t, errors.Join(err, f.Close()))
				wantLayeredStore(t, filepath.Join(dir, "aside"))
				if datadir.HasStore(dir) {
					t.Error("a part of the store remains")
				}
				return
			}
			f.Step = onOverlay(undoSteps)
			err := f.undo()
			if (err != nil) != (datadir.Judge(vfs.OS{}, dir, 0).Interrupted()) {
				t.Errorf("steps %d and %d: the verdict does not fit the undo's result, %v", steps, undoSteps, err)
			}
			must(t, f.Close())
			must(t, crashing(t, dir, 0).Close())
			wantLayeredStore(t, dir)
			if !errors.Is(err, errCrash) {
				must(t, err)
				break
			}
		}
	}
}

func TestARepairOfALogThatCannotBeRenamedIsFinishedAfterACrashAtAnyStep(t *testing.T) {
	t.Parallel()
	r := Replacement{Aside: "before-1", Build: func(dir string) error {
		for _, name := range []string{datadir.Database, datadir.Identity, "log/1.wal"} {
			write(t, dir, name, "new")
		}
		return nil
	}}
	// The folder may have been copied to another file system after the crash.
	for _, next := range []func(int) func(string) error{onOverlay, stepsUntil} {
		for steps, crashed := 0, true; crashed; steps++ {
			dir := layeredStore(t)
			f := crashing(t, dir, 0)
			f.Step = onOverlay(steps)
			_, err := f.Replace(r)
			if crashed = errors.Is(err, errCrash); crashed {
				f.Step = next(100)
				if ReadPlan(dir, new(Replacement)) == nil {
					_, err = f.Finish()
				} else {
					_, err = f.Replace(r)
				}
			}
			must(t, errors.Join(err, f.Close()))
			wantLayeredStore(t, filepath.Join(dir, r.Aside))
			names, err := vfs.OS{}.List(filepath.Join(dir, datadir.Log))
			if got, _ := os.ReadFile(filepath.Join(dir, "log/1.wal")); len(names) != 1 || string(got) != "new" {
				t.Errorf("step %d: the new log has %q, with %q: %v", steps, names, got, err)
			}
		}
	}
}

// A process that was killed may have moved the last file without a sync.
func TestAnEmptiedLogIsRemovedOnlyAfterItsFilesAreDurable(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "log/1.wal", "old")
	f := crashing(t, dir, 100)
	defer f.Close()
	must(t, os.MkdirAll(filepath.Join(dir, datadir.Moving, datadir.Log), 0o755))
	var steps []string
	f.Step = func(what string) error { steps = append(steps, what); return nil }
	must(t, f.undo())
	synced := slices.Index(steps, "sync "+filepath.Join(dir, datadir.Log))
	if removed := slices.Index(steps, "remove "+filepath.Join(dir, datadir.Moving, datadir.Log)); synced < 0 || removed < synced {
		t.Errorf("the steps are %q", steps)
	}
}

func TestAnUndoDoesNotMixTwoLogs(t *testing.T) {
	t.Run("of two stores", func(t *testing.T) {
		dir := layeredStore(t)
		write(t, dir, filepath.Join(datadir.Moving, "log/3.wal"), "other")
		must(t, crashing(t, dir, 0).Close())
		wantLayeredStore(t, dir)
		if kept, _ := filepath.Glob(filepath.Join(dir, datadir.BeforePrefix+"*", "log/3.wal")); len(kept) != 1 {
			t.Error("the other log is not kept apart")
		}
	})
	t.Run("with the same file", func(t *testing.T) {
		dir := t.TempDir()
		write(t, dir, "log/1.wal", "new")
		write(t, dir, filepath.Join(datadir.Moving, "log/1.wal"), "old")
		_, err := Lock(dir)
		if got, _ := os.ReadFile(filepath.Join(dir, "log/1.wal")); err == nil || string(got) != "new" {
			t.Errorf("the file has %q: %v", got, err)
		}
	})
}

func TestOtherErrorsOfARenameEndTheMove(t *testing.T) {
	for part, failure := range map[string]error{datadir.Log: syscall.EIO, datadir.Database: syscall.EXDEV} {
		f := crashing(t, layeredStore(t), 0)
		f.Step = func(what string) error {
			if strings.HasPrefix(what, "move "+part+" to ") {
				return failure
			}
			return nil
		}
		if _, err := f.Replace(Replacement{Aside: "aside"}); !errors.Is(err, failure) {
			t.Errorf("%s: the error is %v, want %v", part, err, failure)
		}
		must(t, f.Close())
	}
}
