package rebuilds

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxos/internal/testutil/ensure"
	"paxos/storage"
)

var must = ensure.NoError

func fill(t *testing.T, dir, content string) {
	for _, part := range parts {
		must(t, os.WriteFile(filepath.Join(dir, part), []byte(content), 0o644))
	}
}

func wantStore(t *testing.T, dir, content string) {
	t.Helper()
	for _, part := range parts {
		if got, err := os.ReadFile(filepath.Join(dir, part)); string(got) != content {
			t.Errorf("%s has %q, want %q: %v", part, got, content, err)
		}
	}
}

var errCrash = errors.New("crash")

// crashing locks a folder whose renames end after that many.
func crashing(t *testing.T, dir string, renames int) *Folder {
	f, err := Lock(dir)
	must(t, err)
	f.rename = renamesUntil(renames)
	return f
}

func renamesUntil(left int) func(from, to string) error {
	return func(from, to string) error {
		if left--; left < 0 {
			return errCrash
		}
		return os.Rename(from, to)
	}
}

func TestAStoreStaysWholeWhereverItsMoveOrTheUndoIsInterrupted(t *testing.T) {
	for moved := range len(parts) + 1 {
		dir := t.TempDir()
		fill(t, dir, "old")
		f := crashing(t, dir, moved)
		if err := f.SetAside(time.Now(), filepath.Join(dir, "aside")); !errors.Is(err, errCrash) {
			t.Fatal(err)
		}
		f.rename = renamesUntil(moved / 2)
		if err := f.undo(); moved > 0 && (!errors.Is(err, errCrash) || !Interrupted(dir)) {
			t.Fatal(err)
		}
		must(t, f.Close())
		must(t, crashing(t, dir, 0).Close())
		wantStore(t, dir, "old")
	}
}

func TestAnUndoLeavesAnOperatorsStoreAlone(t *testing.T) {
	dir := t.TempDir()
	must(t, os.MkdirAll(movingPath(dir), 0o755))
	fill(t, movingPath(dir), "old")
	fill(t, dir, "new")
	f := crashing(t, dir, 0)
	defer f.Close()
	wantStore(t, dir, "new")
	kept, _ := filepath.Glob(filepath.Join(dir, BeforePrefix+"*"))
	wantStore(t, kept[0], "old")
	if _, err := Lock(dir); !errors.Is(err, storage.ErrLocked) {
		t.Errorf("a second lock: %v", err)
	}
}

func TestOnlyItsOwnFoundingDeletesAnOldStore(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	fill(t, dir, "old")
	own := Spares{Dir: dir, Cluster: 1, Founding: 1}
	f := crashing(t, dir, 100)
	defer f.Close()
	must(t, f.SetAside(now, own.Path(now)))
	_, err := Spares{Dir: dir, Cluster: 1, Founding: 2}.Delete()
	must(t, err)
	wantStore(t, own.Path(now), "old")
	if !HasSpares(dir) || HasStore(dir) {
		t.Error("the store is not aside")
	}
	if _, err = own.Delete(); err != nil || HasSpares(dir) || !own.Recorded() {
		t.Errorf("the store is kept, or its record is not: %v", err)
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
