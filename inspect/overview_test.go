package inspect

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/core/large"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/wal"
)

// words returns a value with the next commands of the session.
func (m *maker) words(words ...string) protocol.Value {
	r := protocol.Run{Session: m.ses, First: m.seq + 1, Count: len(words)}
	for _, w := range words {
		r.Block = protocol.AppendPayload(r.Block, []byte(w))
	}
	m.seq += protocol.Seq(len(words))
	return protocol.Value(nil).AppendRun(r)
}

func checkOverview(t *testing.T, want string, folders ...*Folder) {
	t.Helper()
	o, err := Summarize(folders)
	must(t, err)
	got := fmt.Sprint(o.Result, ", length ", o.Length)
	for _, c := range o.Last {
		got += fmt.Sprintf(" %d=%s", *c.Index, c.Text)
	}
	for _, f := range o.InFlight {
		got += fmt.Sprintf(" | %s-%s %s %s", f.First, f.Last, f.Verdict, f.Values)
	}
	for _, c := range o.Caveats {
		got += " | " + c
	}
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestTheOverviewClaimsOnlyWhatTheStoresProve(t *testing.T) {
	all := storesOf(t, 3, func(id int, m *maker) {
		m.decide(m.words("a", "b"))
		m.checkpoint()
		m.vote(m.words("c"))
		d := m.words("d")
		if id < 3 {
			m.vote(d)
		}
		m.voteIn(4, 6, nil)
		m.voteIn(4, 8, nil)
		m.voteIn(4+id, 4, d) // a later vote does not undo a decision
		m.voteIn(4+id, 5, m.words(fmt.Sprint(id)))
	})
	checkOverview(t, `agree, length 4 1="b" 2="c" 3="d" | 3-4 decided "c", "d" | 5-5 open 3 | 6-6 decided no-op | 8-8 decided no-op`, all...)
	checkOverview(t, `agree, length 2 0="a" 1="b" | 3-6 open "c", "d", 1 | 8-8 open no-op | the votes of 2 and 3 were not read, so more may be decided`, all[0], all[0])
}

func TestTheOverviewShowsNoTrimmedValue(t *testing.T) {
	checkOverview(t, `agree, length 3 2="c" | 2-3 decided "a", "b", "c"; 1 command to trim`, storesOf(t, 3, func(_ int, m *maker) {
		m.vote(m.words("a", "b", "c"))
		m.vote(protocol.Value(nil).AppendRetain(&protocol.Retain{Before: 2}))
	})...)
}

func TestListsAreComparedBeyondTheEndOfTheFirst(t *testing.T) {
	checkOverview(t, "do not agree, length 0", storesOf(t, 3, func(id int, m *maker) {
		if id > 1 {
			m.commit(&protocol.Learned{Decision: protocol.Decision{Instance: 2, Value: m.words(fmt.Sprint(id))}})
		}
	})...)
}

func TestListsAreComparedBeforeTheFrontOfTheLongest(t *testing.T) {
	all := storesOf(t, 3, func(id int, m *maker) {
		m.decide(m.words(fmt.Sprint(id)))
		if id == 2 {
			m.decide(m.values(protocol.ChunkEntries))
		}
		for range 2 * id { // heads are compared only at the same instance
			m.decide(nil)
		}
		m.checkpoint()
	})
	all[1].State().Images.Kept = 1
	if d, err := Diff(all); err != nil || d.Lists == nil || d.Lists.Index != 0 {
		t.Errorf("the lists differ in %+v: %v", d.Lists, err)
	}
}

func TestTheOverviewFindsADifferenceInTheFirstChunk(t *testing.T) {
	all := storesOf(t, 2, func(id int, m *maker) {
		m.decide(m.words(fmt.Sprint(id)))
		m.decide(m.values(2*protocol.ChunkEntries + id))
		for range id { // heads are compared only at the same instance
			m.decide(nil)
		}
		m.checkpoint()
	})
	checkOverview(t, "do not agree, length 0", all...)
}

func TestAFolderShowsHowItsProcessHasEnded(t *testing.T) {
	m := newMaker(t, t.TempDir(), 8<<10)
	check := func(dir string, want Process) {
		t.Helper()
		f, err := Open(dir, Options{})
		must(t, err)
		defer f.Close()
		if got := f.Process(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	copied := t.TempDir()
	must(t, os.CopyFS(copied, os.DirFS(m.dir)))
	check(copied, ProcessUnclean)
	must(t, os.Truncate(wal.SegmentPath(filepath.Join(copied, datadir.Log), 1), 100))
	check(copied, ProcessAbsent)
	check(m.dir, ProcessSilent)
	m.close()
	check(m.dir, ProcessStopped)
	must(t, os.WriteFile(filepath.Join(m.dir, datadir.Socket), nil, 0o600)) // all that an idle process leaves
	check(m.dir, ProcessKilled)
}

func TestValuesAreEscapedAndShortened(t *testing.T) {
	for payload, want := range map[string]string{
		"":                      `""`,
		`{"a": 1}`:              `{"a": 1}`,
		"[1,\n2]":               `"[1,\n2]"`,
		"\x1b[2J\u202e":         `"\x1b[2J\u202e"`,
		"\"\xff\"":              `"\"\xff\""`,
		strings.Repeat("é", 99): `"` + strings.Repeat("é", 20) + "...",

		string(large.Reference([]byte("x"), []uint64{1})): "(large value)",
	} {
		if got := shorten(list.Entry{Payload: []byte(payload)}, previewWidth); got != want {
			t.Errorf("%q: %s, want %s", payload, got, want)
		}
	}
}

func TestTheListOfTheOverviewEndsBeforeAnUnknownCommand(t *testing.T) {
	o, err := Summarize(storesOf(t, 3, func(_ int, m *maker) {
		m.vote(m.words("a"))
		m.vote(append(m.words("b"), 0x7f))
		m.vote(m.words("c"))
	}))
	if err != nil || o.Length != 1 || len(o.Caveats) != 1 {
		t.Errorf("length %d, %q: %v", o.Length, o.Caveats, err)
	}
}

func TestTheOverviewNamesAMarkAndTheRemedyIsNotAStart(t *testing.T) {
	all := storesOf(t, 3, func(int, *maker) {})
	must(t, os.WriteFile(all[0].path(datadir.OutdatedFile), nil, 0o600))
	o, err := Summarize(all)
	if remedy := all[0].Remedy(); err != nil || !strings.Contains(fmt.Sprint(o.Caveats), "older copy") || !strings.HasPrefix(remedy[0], "keep the folder") {
		t.Errorf("%q, %q: %v", o.Caveats, remedy, err)
	}
}

func TestTheOverviewOfADamagedStoreIsNotComplete(t *testing.T) {
	dir := t.TempDir()
	smallStore(t, dir)
	check := func(length uint64) {
		t.Helper()
		f, err := Open(dir, Options{})
		must(t, err)
		defer f.Close()
		if o, err := Summarize([]*Folder{f}); err != nil || o.Result != AgreeSoFar || o.Length != length {
			t.Errorf("they %s, with %d values: %v", o.Result, o.Length, err)
		}
	}
	path := filepath.Join(dir, datadir.Database)
	db, err := kv.OpenBolt(path, false)
	must(t, err)
	must(t, db.Update(func(tx kv.Tx) error { return tx.Put(format.BucketChunks, format.NumberKey(2), []byte("garbage")) }))
	must(t, db.Close())
	check(3300)
	must(t, os.Remove(path))
	check(0)
}

func TestTheOverviewCountsTheValuesThatEachStoreLacks(t *testing.T) {
	all := storesOf(t, 3, func(id int, m *maker) {
		m.decide(valueOf(runOf(1, 1, "~ a")))
		if id != 2 {
			m.decide(valueOf(runOf(1, 3, "b c")))
		}
		m.checkpoint()
	})
	o, err := Summarize(append(all, storesWithoutVoters(t, 1, false)...))
	must(t, err)
	var got string
	for _, s := range o.Stores {
		got += fmt.Sprintf("%d+%d ", *s.Length, *s.Lacks)
	}
	if want := "3+0 1+2 3+0 0+3 "; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if all[1].State().logDamaged = true; progressOf(all)[1].Lacks != nil {
		t.Error("a store whose log is damaged may have more values than it shows")
	}
}
