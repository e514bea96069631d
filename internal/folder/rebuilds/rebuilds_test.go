package rebuilds

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/ensure"
	"paxos/storage"
	"paxos/vfs"
)

var must = ensure.NoError

// partsWithout returns the parts of a store that lacks some.
func partsWithout(absent []string) []string {
	return slices.DeleteFunc(datadir.Parts(), func(part string) bool { return slices.Contains(absent, part) })
}

func fill(t *testing.T, dir, content string, absent ...string) {
	for _, part := range partsWithout(absent) {
		must(t, os.WriteFile(filepath.Join(dir, part), []byte(content), 0o644))
	}
}

func wantStore(t *testing.T, dir, content string, absent ...string) {
	t.Helper()
	for _, part := range partsWithout(absent) {
		if got, err := os.ReadFile(filepath.Join(dir, part)); string(got) != content {
			t.Errorf("%s has %q, want %q: %v", part, got, content, err)
		}
	}
}

var errCrash = errors.New("crash")

// crashing locks a folder whose changes end after that many.
func crashing(t *testing.T, dir string, left int) *Folder {
	f, err := Lock(dir)
	must(t, err)
	f.Step = stepsUntil(left)
	return f
}

func stepsUntil(left int) func(string) error {
	return func(string) error {
		if left--; left < 0 {
			return errCrash
		}
		return nil
	}
}

func write(t *testing.T, dir, name, content string) {
	path := filepath.Join(dir, name)
	must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644)))
}

var newParts = []string{datadir.Database, datadir.Log, datadir.Founding, datadir.Identity}

func TestAStoreStaysWholeWhereverItsMoveOrTheUndoIsInterrupted(t *testing.T) {
	for steps := 0; ; steps++ {
		dir := t.TempDir()
		fill(t, dir, "old")
		f := crashing(t, dir, steps)
		if _, err := f.Replace(Replacement{Aside: "aside"}); !errors.Is(err, errCrash) {
			must(t, errors.Join(err, f.Close()))
			wantStore(t, filepath.Join(dir, "aside"), "old")
			return
		}
		f.Step = stepsUntil(steps / 4)
		if err := f.undo(); (err != nil) != datadir.Judge(vfs.OS{}, dir, 0).Interrupted() {
			t.Errorf("step %d: the verdict does not fit the undo's result, %v", steps, err)
		}
		must(t, f.Close())
		must(t, crashing(t, dir, 0).Close())
		wantStore(t, dir, "old")
	}
}

// Release 0.4 exchanges the parts one by one.
func TestARepairOfRelease04IsFinishedFromEachStep(t *testing.T) {
	const before = "before-1"
	var moves [][3]string // part, from, to
	for _, part := range newParts[:3] {
		moves = append(moves, [3]string{part, "", before}, [3]string{part, datadir.Staged, ""})
	}
	moves = append(moves, [3]string{datadir.DivergedFile, "", before}, [3]string{datadir.OutdatedFile, "", before})
	for done := range len(moves) + 1 {
		dir := t.TempDir()
		fill(t, dir, "old", datadir.Refused) // release 0.4 has no such file
		for _, part := range newParts {
			write(t, dir, filepath.Join(datadir.Staged, part), "new")
		}
		write(t, dir, datadir.Plan, `{"before":"before-1","plan":{"title":"x"}}`)
		must(t, os.Mkdir(filepath.Join(dir, before), 0o755))
		for _, m := range moves[:done] {
			must(t, os.Rename(filepath.Join(dir, m[1], m[0]), filepath.Join(dir, m[2], m[0])))
		}
		f := crashing(t, dir, 100)
		_, err := f.Finish()
		must(t, errors.Join(err, f.Close()))
		wantStore(t, filepath.Join(dir, before), "old", datadir.Refused)
		for _, part := range newParts {
			if got, err := os.ReadFile(filepath.Join(dir, part)); string(got) != "new" {
				t.Errorf("after %d moves, %s has %q: %v", done, part, got, err)
			}
		}
	}
}

func TestOnlyAnAutomaticRebuildCarriesTheMarkerOverAndNoneAStagedIdentity(t *testing.T) {
	for _, build := range []func(string) error{nil, func(dir string) error { write(t, dir, datadir.Identity, "new"); return nil }} {
		dir := t.TempDir()
		write(t, dir, datadir.Restored, "7\n7\n")
		write(t, dir, "identity.new", "staged")
		f := crashing(t, dir, 100)
		aside, err := f.Replace(Replacement{Aside: BeforeName(time.Now()), Build: build})
		must(t, errors.Join(err, f.Close()))
		marker, err := os.ReadFile(filepath.Join(dir, datadir.Restored))
		if _, staged := os.Stat(filepath.Join(dir, "identity.new")); err != nil || (len(marker) == 0) != (build == nil) || staged == nil || aside != "" {
			t.Errorf("marker %q, %v; staged identity: %v; old store in %q", marker, err, staged, aside)
		}
	}
}

func TestAnUndoLeavesAnOperatorsStoreAlone(t *testing.T) {
	dir := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(dir, datadir.Moving), 0o755))
	fill(t, filepath.Join(dir, datadir.Moving), "old")
	fill(t, dir, "new")
	f := crashing(t, dir, 0)
	defer f.Close()
	wantStore(t, dir, "new")
	kept, _ := filepath.Glob(filepath.Join(dir, datadir.BeforePrefix+"*"))
	wantStore(t, kept[0], "old")
	if _, err := Lock(dir); !errors.Is(err, storage.ErrLocked) {
		t.Errorf("a second lock: %v", err)
	}
}

func TestTheLimitCountsOneDay(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	for hours := range time.Duration(DailyLimit) {
		must(t, CheckLimit(dir, now))
		must(t, Record(dir, now.Add(-hours*time.Hour)))
	}
	if CheckLimit(dir, now) == nil {
		t.Error("there is no limit")
	}
	must(t, CheckLimit(dir, now.Add(21*time.Hour)))
}

func TestACommittedRepairIsNotReplaced(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, datadir.Plan, `{"before":"log"}`)
	write(t, dir, filepath.Join(datadir.Staged, datadir.Identity), "new")
	f := crashing(t, dir, 100)
	defer f.Close()
	if _, err := f.Replace(Replacement{Aside: "aside"}); err == nil || CheckWritable(dir) == nil {
		t.Error("the new store is given up")
	}
	if _, err := f.Finish(); err == nil {
		t.Error("the old store is moved to a folder that is not kept")
	}
}

func TestAnIdentityThatCannotBeCopiedIsNotOverwritten(t *testing.T) {
	dir := t.TempDir()
	fill(t, dir, "old")
	f := crashing(t, dir, 100)
	defer f.Close()
	write(t, dir, "before-1/identity/obstacle", "")
	_, err := f.Replace(Replacement{Aside: "before-1", Build: func(dir string) error { write(t, dir, datadir.Identity, "new"); return nil }})
	if got, _ := os.ReadFile(filepath.Join(dir, datadir.Identity)); err == nil || string(got) != "old" {
		t.Errorf("the identity is %q: %v", got, err)
	}
}
