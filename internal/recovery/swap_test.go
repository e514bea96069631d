package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

var errCrash = errors.New("crash")

// newStore creates a store of 200 entries with another ID.
func newStore(dir string) error {
	state := newList()
	for i := protocol.Instance(1); i <= 3; i++ {
		state.Apply(i, valueOf(i), &protocol.Effects{})
	}
	_, err := storage.Create(storage.Options{Dir: dir, Want: identity(4), SegmentBytes: 64 << 10}, storage.Contents{
		Applied: state.Applied(), Head: state.AppendHead(nil),
	})
	return err
}

// crashAt returns a step function that fails at the given step.
func crashAt(crash int) func(step string) error {
	steps := 0
	return func(string) error {
		if steps++; steps == crash {
			return errCrash
		}
		return nil
	}
}

// swapUntil replaces the store in a directory, and stops at the given
// step. It reports whether it was stopped; otherwise, the swap is done.
func swapUntil(t *testing.T, dir string, crash int) (crashed bool) {
	t.Helper()
	f := take(t, dir)
	f.lock.Step = crashAt(crash)
	_, err := f.Swap(time.UnixMilli(1_700_000_000_000), &Plan{}, newStore)
	must(t, f.Close())
	if err != nil && !errors.Is(err, errCrash) {
		t.Fatalf("step %d: %v", crash, err)
	}
	return err != nil
}

// The process ends at each step of a swap. Afterwards, there is either the complete
// old store, or the new one, or a store that no server accepts, with or without
// --init. The next run finishes the swap. The old store is kept completely.
func TestASwapThatIsInterruptedAnywhereIsFinishedByTheNextOne(t *testing.T) {
	t.Parallel()
	for crash := 1; ; crash++ {
		dir := t.TempDir()
		old := makeStore(t, dir, 2, 12, vote(3, 13), vote(3, 14))
		must(t, os.WriteFile(filepath.Join(dir, "something-else"), []byte("of no store"), 0o644))
		if !swapUntil(t, dir, crash) {
			if crash < 10 {
				t.Fatalf("a swap has only %d steps", crash)
			}
			checkSwapped(t, dir, old)
			return
		}
		checkBetween(t, crash, dir)
		finish(t, dir)
		checkSwapped(t, dir, old)
	}
}

func TestAPlanThatWasNotRenamedDoesNotCount(t *testing.T) {
	dir := t.TempDir()
	old := makeStore(t, dir, 2, 12, vote(3, 13), vote(3, 14))
	must(t, os.Mkdir(filepath.Join(dir, datadir.Repair), 0o755))
	must(t, os.WriteFile(filepath.Join(dir, datadir.Repair, datadir.PlanName+".new"), []byte("{}"), 0o644))
	must(t, os.WriteFile(filepath.Join(dir, "something-else"), []byte("of no store"), 0o644))
	checkBetween(t, 0, dir)
	finish(t, dir)
	checkSwapped(t, dir, old)
}

// checkBetween checks what a server would find.
func checkBetween(t *testing.T, crash int, dir string) {
	t.Helper()
	id, err := storage.ReadIdentity(dir)
	must(t, err) // the old one or the new one, always
	decided := exists(filepath.Join(dir, datadir.Repair, datadir.PlanName))
	if decided && id.ID == 2 {
		if _, err := OpenStopped(dir); !errors.Is(err, storage.ErrForeign) || verify(t, dir) == 0 {
			t.Errorf("step %d: a backup or verify accepts the folder: %v", crash, err)
		}
	}
	for _, init := range []bool{false, true} {
		s, r, err := open(dir, identity(id.ID), init)
		switch {
		case decided && id.ID == 2: // later votes in it would be lost
			if !errors.Is(err, storage.ErrForeign) {
				t.Errorf("step %d, init %v: there is a plan, but the old store opens: %v", crash, init, err)
			}
			continue
		case err != nil:
			t.Errorf("step %d, init %v: %v", crash, init, err)
			continue
		case id.ID == 2 && (len(r.Votes) != 2 || r.Applied != 12), id.ID == 4 && (len(r.Votes) != 0 || r.Applied != 3):
			t.Errorf("step %d, init %v: the store of %s opens with %+v", crash, init, id, r)
		}
		must(t, s.Close(nil))
	}
}

// If the directory was empty, a server with --init must not create a store
// once the plan is written, because the repair would discard that store.
func TestAFolderThatWasEmptyIsNotFormattedWhileARepairIsToBeFinished(t *testing.T) {
	t.Parallel()
	for crash := 1; ; crash++ {
		dir := t.TempDir()
		if !swapUntil(t, dir, crash) {
			return
		}
		decided := exists(filepath.Join(dir, datadir.Repair, datadir.PlanName))
		s, _, err := open(dir, identity(2), true)
		if decided != errors.Is(err, storage.ErrForeign) {
			t.Errorf("step %d: there is a plan: %v, a server with --init gets %v", crash, decided, err)
		}
		if err == nil {
			must(t, s.Close(nil))
		}
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// finish does what the next run does.
func finish(t *testing.T, dir string) {
	t.Helper()
	f := take(t, dir)
	defer f.Close()
	unfinished, err := f.Unfinished()
	must(t, err)
	if id, err := storage.ReadIdentity(dir); !unfinished && err == nil && id.ID == 4 {
		return
	}
	if unfinished {
		if _, err := f.Swap(time.Now(), &Plan{}, newStore); err == nil {
			t.Error("another swap began over one that is not finished")
		}
		_, err = f.Finish()
	} else {
		_, err = f.Swap(time.UnixMilli(1_700_000_000_000), &Plan{}, newStore)
	}
	must(t, err)
}

func checkSwapped(t *testing.T, dir string, old storage.Identity) {
	t.Helper()
	s, r, err := open(dir, identity(4), false)
	must(t, err)
	if !r.Promised.IsZero() || len(r.Votes)+len(r.Pins) != 0 || r.Applied != 3 || s.Identity().Store == old.Store {
		t.Errorf("the new store has %+v", r)
	}
	must(t, s.Close(nil))
	mustHave(t, dir, 200)
	kept, err := filepath.Glob(filepath.Join(dir, datadir.BeforePrefix+"*"))
	if err != nil || len(kept) != 1 {
		t.Fatalf("kept: %v, %v", kept, err)
	}
	s, r, err = open(kept[0], identity(2), false)
	must(t, err)
	if s.Identity() != old || len(r.Votes) != 2 || r.Applied != 12 {
		t.Errorf("the old store is %s with %d votes at %s", s.Identity(), len(r.Votes), r.Applied)
	}
	must(t, s.Close(nil))
	if !exists(filepath.Join(dir, "something-else")) {
		t.Error("a file that does not belong to a store was moved; if that were impossible, the swap would never end")
	}
	if _, err := os.Stat(filepath.Join(dir, datadir.Repair)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the repair directory: %v", err)
	}
}

func TestAFolderThatIsInUseIsNotTouched(t *testing.T) {
	dir := t.TempDir()
	s, _, err := open(dir, identity(1), true)
	must(t, err)
	defer s.Close(nil)
	if _, err := Take(dir); !errors.Is(err, storage.ErrLocked) {
		t.Errorf("taken: %v", err)
	}
}

func TestWhatAnInterruptedSwapMovedIsSyncedBeforeAnythingElse(t *testing.T) {
	dir := t.TempDir()
	makeStore(t, dir, 2, 12)
	f := take(t, dir)
	f.lock.Step = func(what string) error {
		if strings.Contains(what, datadir.BeforePrefix+"19700101T000000.001Z/checkpoint.db") {
			return errCrash
		}
		return nil
	}
	if _, err := f.Swap(time.UnixMilli(1), &Plan{}, newStore); !errors.Is(err, errCrash) {
		t.Fatal(err)
	}
	var steps []string
	f.lock.Step = func(what string) error { steps = append(steps, what); return nil }
	_, err := f.Finish()
	must(t, err)
	var moved []string
	for _, folder := range []string{"", datadir.Repair, datadir.Repair + "/" + datadir.StagedName, datadir.BeforePrefix + "19700101T000000.001Z"} {
		moved = append(moved, "sync "+filepath.Join(dir, folder))
	}
	if !slices.Equal(steps[:len(moved)], moved) {
		t.Errorf("it began with %q, want %q", steps, moved)
	}
}

// A run that finishes a repair must report the same losses as the run that was
// confirmed. It must not report success, because its user requested something else.
func TestWhoFinishesARepairLearnsWhatItLoses(t *testing.T) {
	dir := t.TempDir()
	makeStore(t, dir, 2, 12)
	must(t, os.WriteFile(filepath.Join(dir, "notes"), nil, 0o644))
	must(t, os.WriteFile(filepath.Join(dir, datadir.Scrub), nil, 0o644)) // belongs to the store
	f := take(t, dir)
	said := &Plan{Title: "a new cluster", Lost: []string{"all that counts"}, Then: []string{"weep"}, Loud: true, Word: "second"}
	must(t, f.planInstall(said))
	if text := said.text(); !strings.Contains(text, "which are not changed: notes\n") {
		t.Errorf("the plan does not mention files that do not belong to a store:\n%s", text)
	}
	f.lock.Step = func(what string) error {
		if strings.HasPrefix(what, "make ") {
			return errCrash
		}
		return nil
	}
	if _, err := f.Swap(time.UnixMilli(1), said, newStore); !errors.Is(err, errCrash) {
		t.Fatal(err)
	}
	f.lock.Step = func(string) error { return nil }
	p, err := FinishPlan(f)
	must(t, err)
	for _, want := range []string{"a new cluster", "!! all that counts", "weep"} {
		if text := p.text(); !strings.Contains(text, want) {
			t.Errorf("%q is missing:\n%s", want, text)
		}
	}
	if !p.Loud || p.Word != "second" {
		t.Errorf("the repair does not need the same confirmation: %+v", p)
	}
	if err := p.Do(context.Background(), func(string, ...any) {}); !errors.Is(err, ErrEarlier) {
		t.Errorf("finished: %v", err)
	}
	if id, err := storage.ReadIdentity(dir); err != nil || id.ID != 4 {
		t.Errorf("the store is of %s: %v", id, err)
	}
}

// Another process may create a store between the check for a missing directory and its lock.
func TestAStoreThatAppearedMeanwhileIsNotReplaced(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	f := take(t, dir)
	old := makeStore(t, dir, 2, 12)
	if _, err := f.Swap(time.UnixMilli(1), &Plan{}, newStore); !errors.Is(err, storage.ErrForeign) {
		t.Errorf("swapped: %v", err)
	}
	if id, err := storage.ReadIdentity(dir); err != nil || id != old {
		t.Errorf("the store is of %s: %v", id, err)
	}
}

// An acceptor's store must not get an ID under which another one may have voted (rule 10).
func TestAnAcceptorGetsNoNumberThatWasUsed(t *testing.T) {
	dir := t.TempDir()
	state := newList()
	m := list.FirstMembers([]protocol.Member{member(1), member(2), member(6)}) // 3 and 4 were removed
	m.Learners = []protocol.Member{member(5)}
	state.Refound(m)
	stored := func(role protocol.Role) *Stopped {
		from := t.TempDir()
		want := identity(1)
		want.Role = role
		_, err := storage.Create(storage.Options{Dir: from, Want: want}, storage.Contents{Founding: oldFounding, Head: state.AppendHead(nil)})
		must(t, err)
		source, err := OpenStopped(from)
		must(t, err)
		t.Cleanup(func() { source.Close() })
		return source
	}
	sources := map[protocol.Role]*Stopped{protocol.RoleAcceptor: stored(protocol.RoleAcceptor), protocol.RoleServer: stored(protocol.RoleServer)}
	for id, allowed := range map[protocol.NodeID]bool{1: false, 2: false, 3: false, 4: false, 5: true, 6: false, 7: true, 9: true} {
		for role, source := range sources {
			r := Reissue{Folder: take(t, dir), Want: storage.Identity{Cluster: oldCluster, Role: role, ID: id}, Source: source}
			if err := r.Plan(t.Context(), &Plan{}); (err == nil) != allowed || err != nil && !errors.Is(err, storage.ErrForeign) {
				t.Errorf("%s %s: %v", role, id, err)
			}
			must(t, r.Folder.Close())
		}
	}
	makeStore(t, dir, 5, 3)
	r := Reissue{Folder: take(t, dir), Want: identity(5), Source: sources[protocol.RoleServer]}
	if err := r.Plan(t.Context(), &Plan{}); err == nil || !strings.Contains(err.Error(), "has voted") {
		t.Errorf("the ID of the existing store: %v", err)
	}
}

func TestAPlanThatIsNoneIsRefused(t *testing.T) {
	for i, text := range []string{"", "{}", `{"before":"x"}`, `{"before":"before-../../etc"}`} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			f := take(t, t.TempDir())
			must(t, os.MkdirAll(filepath.Join(f.dir, datadir.Repair), 0o755))
			must(t, os.WriteFile(filepath.Join(f.dir, datadir.Repair, datadir.PlanName), []byte(text), 0o644))
			if _, err := f.Finish(); err == nil {
				t.Errorf("%q was accepted as a plan", text)
			}
		})
	}
}
