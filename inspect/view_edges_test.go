package inspect

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/ensure"
	"paxos/storage"
	"paxos/wal"
)

func TestClosingAFolderReleasesItsPin(t *testing.T) {
	dir := t.TempDir()
	startNode(t, dir, nil)
	f := open(t, dir)
	must(t, f.Close())
	ensure.Soon(t, "the pin is released", func() bool { return !f.host.holds() })
}

// Otherwise the outer read would combine two views.
func TestOnlyTheOutermostReadTakesANewView(t *testing.T) {
	dir := t.TempDir()
	smallStore(t, dir)
	f := open(t, dir)
	calls := 0
	must(t, f.read(func() error {
		if calls++; calls > 1 {
			return nil
		}
		v := f.now
		must(t, f.read(func() error { v.ended = true; return nil }))
		if err := f.Log(wal.Position{}, func(*LogEntry) error { return nil }); !errors.Is(err, ErrChanged) || f.now != v {
			t.Errorf("an inner read has taken a new view: %v", err)
		}
		return nil
	}))
	if calls != 2 {
		t.Errorf("%d calls", calls)
	}
}

func TestAListWithoutItsStateIsAnErrorAndNotEmpty(t *testing.T) {
	dir := t.TempDir()
	smallStore(t, dir)
	f := open(t, dir)
	atEachStep(f, func() { touch(t, dir, storage.DatabaseName) })
	if err := f.Entries(0, func(uint64, []byte) error { return nil }); !errors.Is(err, ErrChanged) {
		t.Error(err)
	}
}

func TestChunksEndWithTheLastOneOfTheFirstView(t *testing.T) {
	store := successor{cluster: 7, founding: 9, length: 3 * chunk}
	longer := successor{cluster: 7, founding: 9, length: 9 * chunk}
	for name, change := range map[string]func(dir string){
		"longer": func(dir string) { longer.install(t, dir) },
		"gone":   func(dir string) { must(t, os.RemoveAll(dir)) },
	} {
		for at := range uint64(3) {
			dir := t.TempDir()
			store.install(t, dir)
			visited := uint64(0)
			err := open(t, dir).Chunks(0, func(c *Chunk) error {
				if visited++; c.Number == at {
					change(dir)
				}
				return nil
			})
			if lacks := name == "gone" && visited < 3; errors.Is(err, ErrChanged) != lacks || !lacks && (err != nil || visited != 3) {
				t.Errorf("%s at chunk %d: %d chunks, %v", name, at, visited, err)
			}
		}
	}
}

func TestTheCheckpointOfAHalfReplacedStoreIsNotOpened(t *testing.T) {
	dir := t.TempDir()
	smallStore(t, dir)
	must(t, os.MkdirAll(filepath.Join(dir, datadir.Moving), 0o700))
	if _, err := open(t, dir).OpenSaved(); err == nil {
		t.Error("it was opened")
	}
}

func TestTheRawBytesOfAnEntryAreNeverThoseOfAnotherStore(t *testing.T) {
	m := newMaker(t, t.TempDir(), 0)
	m.close()
	var first *LogEntry
	must(t, open(t, m.dir).Log(wal.Position{}, func(e *LogEntry) error { first = e; return errEnough }))
	before := first.Raw()
	successor{cluster: 7, length: 10}.install(t, m.dir)
	if after := first.Raw(); before == nil || after != nil {
		t.Errorf("%x, then %x", before, after)
	}
}

// A node renames a dropped segment and writes into it again, while a reader may have it open.
func TestAReusedSegmentIsNotDamage(t *testing.T) {
	m := newMaker(t, t.TempDir(), 1<<20)
	m.size = 10_000
	for range 30 {
		m.vote(m.values(5))
	}
	defer m.close()
	var found []Finding
	f, err := Open(m.dir, Options{Report: func(x Finding) { found = append(found, x) }})
	must(t, err)
	defer f.Close()
	f.unreachable = "does not answer" // its view outlasts a change of the log, like a pinned one
	f.segments = append(f.segments, 9)
	path := wal.SegmentPath(f.logDir(), 1)
	must(t, f.Log(wal.Position{}, func(e *LogEntry) error {
		if !isMissing(path) {
			file, err := os.OpenFile(path, os.O_WRONLY, 0)
			must(t, err)
			_, err = file.WriteAt([]byte("another segment"), 800_000)
			must(t, errors.Join(err, file.Close(), os.Remove(path)))
		}
		if e.Kind == wal.KindDamaged {
			t.Errorf("damage: %+v", e.Found)
		}
		return nil
	}))
	if len(found) != 1 || !found[0].Note {
		t.Errorf("findings %v", found)
	}
}

func TestALogOfAnyLengthContinuesInNewViews(t *testing.T) {
	m := newMaker(t, t.TempDir(), 8<<10)
	m.size = 100
	const votes = 6 * maxViews // two in each segment
	for range votes {
		m.vote(m.values(30))
	}
	m.close()
	f := open(t, m.dir)
	seen := 0
	must(t, f.Log(wal.Position{}, func(e *LogEntry) error {
		if TypeName(e.Type) == "vote" {
			seen++
			touch(t, m.dir, storage.DatabaseName)
		}
		return nil
	}))
	if seen != votes+1 { // the first one opens the session
		t.Errorf("%d votes", seen)
	}
}

func TestFollowWaitsUntilANewStoreIsCompleteAndReturnsTheVisitorsError(t *testing.T) {
	m := newMaker(t, t.TempDir(), 0)
	m.close()
	identity := filepath.Join(m.dir, storage.IdentityName)
	var notes []string
	f, err := Open(m.dir, Options{Report: func(x Finding) {
		if notes = append(notes, x.Detail); len(notes) == 1 {
			must(t, os.Rename(identity+".new", identity))
		}
	}})
	must(t, err)
	defer f.Close()
	text, err := os.ReadFile(identity)
	must(t, errors.Join(err, os.WriteFile(identity+".new", text, 0o600), os.Remove(identity)))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err = f.Follow(ctx, wal.Position{}, func(*LogEntry) error { return errStopped })
	if err != errStopped || len(notes) != 2 || notes[0] != "the store is gone; waiting for a new one" {
		t.Errorf("%v, with the notes %q", err, notes)
	}
}
