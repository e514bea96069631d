package inspect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/wal"
)

func TestTheLogReportsWhatWasDroppedAndEndsAtAnotherStore(t *testing.T) {
	m := newMaker(t, t.TempDir(), 8<<10)
	m.size = 100
	grow := func() {
		for range 12 {
			m.vote(m.values(30))
		}
	}
	grow()
	var found []Finding
	f, err := Open(m.dir, Options{Report: func(x Finding) { found = append(found, x) }})
	must(t, err)
	defer f.Close()
	last := f.first.lastSegment()
	var segments []uint64
	must(t, f.Log(wal.Position{}, func(e *LogEntry) error {
		if segments = append(segments, e.At.Segment); len(segments) == 1 {
			must(t, os.Remove(wal.SegmentPath(f.logDir(), 1)))
			must(t, os.Remove(wal.SegmentPath(f.logDir(), 2)))
			grow()
		}
		if e.Kind == wal.KindDamaged {
			t.Errorf("damage: %+v", e.Found)
		}
		return nil
	}))
	if len(found) != 1 || !found[0].Note || slices.Contains(segments, 2) || slices.Max(segments) != last {
		t.Errorf("segments %v of %d, findings %v", slices.Compact(segments), last, found)
	}

	must(t, f.Log(wal.Position{}, func(*LogEntry) error { return nil }))
	if len(found) != 2 {
		t.Errorf("the front of the log was dropped before it was read: %v", found)
	}

	m.close()
	successor{cluster: 7, length: 10}.install(t, m.dir)
	err = f.Log(wal.Position{}, func(e *LogEntry) error { return fmt.Errorf("an entry of another log: %+v", e.Found) })
	if !errors.Is(err, ErrChanged) {
		t.Error(err)
	}
}

func TestFollowAnnouncesANewLogAndReadsItFromItsBeginning(t *testing.T) {
	m := newMaker(t, t.TempDir(), 0)
	// The batch is longer than the buffer from which its records are read.
	m.size = 10_000
	var want []protocol.Value
	var records []protocol.Record
	for i := range 40 {
		want = append(want, m.values(5))
		records = append(records, &protocol.Voted{Vote: protocol.Vote{Ballot: testBallot, Instance: protocol.Instance(10 + i), Value: want[i]}})
	}
	m.commit(records...)
	m.close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var notes []string
	f, err := Open(m.dir, Options{Report: func(x Finding) {
		if notes = append(notes, x.Detail); len(notes) == 1 {
			successor{cluster: 7, length: 10}.install(t, m.dir)
		}
	}})
	must(t, err)
	defer f.Close()
	var ids []protocol.NodeID
	must(t, f.Follow(ctx, wal.Position{}, func(e *LogEntry) error {
		if v, ok := e.Record.(*protocol.Voted); ok && v.Vote.Instance >= 10 && !bytes.Equal(v.Vote.Value, want[v.Vote.Instance-10]) {
			t.Errorf("the vote for instance %s has another value", v.Vote.Instance)
		}
		if e.Identity.ID != 0 {
			ids = append(ids, e.Identity.ID)
		}
		if len(ids) == 2 {
			cancel()
		} else if e.Kind == wal.KindClose {
			must(t, os.RemoveAll(m.dir))
		}
		return nil
	}))
	all := strings.Join(notes, "\n")
	if !slices.Equal(ids, []protocol.NodeID{2, 4}) || !strings.Contains(all, "waiting for a new one") || !strings.Contains(all, "replaced by that of server 4") {
		t.Errorf("the logs of %v, with the notes %q", ids, notes)
	}
}

func TestFollowWaitsUntilANewStoreIsCompleteAndReturnsTheVisitorsError(t *testing.T) {
	m := newMaker(t, t.TempDir(), 0)
	m.close()
	identity := filepath.Join(m.dir, datadir.Identity)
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
	f.first.unreachable = "does not answer" // its view outlasts a change of the log, like a pinned one
	f.first.segments = append(f.first.segments, 9)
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
			touch(t, m.dir, datadir.Database)
		}
		return nil
	}))
	if seen != votes+1 { // the first one opens the session
		t.Errorf("%d votes", seen)
	}
}
