package storage

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
)

var testDB = filepath.Join(testDir, datadir.Database)

// opened is an expected result of Open.
type opened int

const (
	isNew      opened = iota // newly formatted and empty
	isRestored               // existing state was restored
	refused
)

// change modifies a directory that has a store.
type change func(t *testing.T, w *world)

func changes(all ...change) change {
	return func(t *testing.T, w *world) {
		for _, c := range all {
			c(t, w)
		}
	}
}

func nothing(*testing.T, *world) {}

func removeIdentity(t *testing.T, w *world) {
	must(t, w.fs.Remove(filepath.Join(testDir, datadir.Identity)))
}

func removeDatabase(_ *testing.T, w *world) { w.dbs.Remove(testDB) }

func removeLog(t *testing.T, w *world) {
	names, err := w.fs.List(filepath.Join(testDir, datadir.Log))
	must(t, err)
	for _, name := range names {
		must(t, w.fs.Remove(filepath.Join(testDir, datadir.Log, name)))
	}
}

// rewriteIdentity replaces the identity file, as if
// directories were mixed up or another version had written it.
func rewriteIdentity(edit func(*Identity)) change {
	return func(t *testing.T, w *world) {
		id := testIdentity
		id.Version, id.Store = FormatVersion, 1
		edit(&id)
		writeFile(t, w, datadir.Identity, id.encode())
	}
}

func writeFile(t *testing.T, w *world, name string, data []byte) {
	t.Helper()
	file, err := w.fs.Open(filepath.Join(testDir, name))
	must(t, err)
	must(t, file.Truncate(0))
	_, err = file.WriteAt(data, 0)
	must(t, errors.Join(err, file.Close()))
}

// diverged marks a store as one that differs from a majority. That of the test has the id 1.
func diverged(store protocol.StoreID) change {
	return func(t *testing.T, w *world) {
		id := testIdentity
		id.Version, id.Store = FormatVersion, store
		must(t, vfs.Replace(w.fs, filepath.Join(testDir, datadir.DivergedFile), id.encode()))
	}
}

// flip flips one bit of a file.
func flip(name string, at int64) change {
	return func(t *testing.T, w *world) {
		file, err := w.fs.Open(filepath.Join(testDir, name))
		must(t, err)
		b := make([]byte, 1)
		_, err = file.ReadAt(b, at)
		must(t, err)
		b[0] ^= 4
		_, err = file.WriteAt(b, at)
		must(t, errors.Join(err, file.Close()))
	}
}

func damageValue(b kv.Bucket, key []byte, damage func([]byte) []byte) change {
	return func(t *testing.T, w *world) {
		if !w.dbs.Damage(testDB, b, key, damage) {
			t.Fatalf("no key %q in %s", key, b)
		}
	}
}

func flipLast(v []byte) []byte { v[len(v)-1] ^= 1; return v }
func lose([]byte) []byte       { return nil }

// firstSegment is the first segment of a log that has dropped none.
var firstSegment = filepath.Join(datadir.Log, "0000000000000001.wal")

// young creates a store with one batch in the log and no checkpoint.
func young(t *testing.T, w *world) {
	_, err := w.open(true)
	must(t, err)
	w.mark = w.store.Covered().Offset
	must(t, w.commit(vote(1, 1), binding(2)))
	must(t, w.close(nil))
}

// flipRecord flips a bit in the first record after mark.
func flipRecord(t *testing.T, w *world) { flip(firstSegment, w.mark+10)(t, w) }

// referred creates a store whose database refers to the last batch of the log.
func referred(t *testing.T, w *world) {
	_, err := w.open(true)
	must(t, err)
	w.mark = w.store.Covered().Offset
	must(t, w.commit(vote(5, 1)))
	must(t, w.leave(0, 1))
}

// old creates a store with several checkpoints, a log that has
// dropped its first segments, and a batch after the last checkpoint.
func old(t *testing.T, w *world) {
	_, err := w.open(true)
	must(t, err)
	must(t, w.busy(1))
	must(t, w.commit(vote(5, 60), vote(5, 61)))
	must(t, w.save(w.freeze(35), 50))
	must(t, w.commit(vote(5, 62)))
	must(t, w.close(nil))
}

// fresh creates a store that was formatted but never used.
func fresh(t *testing.T, w *world) {
	_, err := w.open(true)
	must(t, err)
	must(t, w.close(nil))
}

// repairing leaves the files of an interrupted repair in the directory.
func repairing(names ...string) change {
	return func(t *testing.T, w *world) {
		must(t, w.fs.MkdirAll(filepath.Join(testDir, datadir.Repair, datadir.StagedName)))
		for _, name := range names {
			path := filepath.Join(testDir, datadir.Repair, name)
			file, err := w.fs.Create(path)
			must(t, err)
			must(t, errors.Join(file.Close(), w.fs.SyncDir(filepath.Dir(path))))
		}
	}
}

// freshList creates a store that was formatted with a list but never used.
func freshList(t *testing.T, w *world) {
	w.head = []byte("head of an empty list")
	fresh(t, w)
}

func emptyFolder(t *testing.T, w *world) { must(t, w.fs.MkdirAll(testDir)) }

func beginRestore(t *testing.T, w *world) {
	must(t, w.fs.MkdirAll(filepath.Join(testDir, datadir.Repair)))
}

// newIdentity is the identity file of a store that a
// repair has created, relative to the repair's directory.
var newIdentity = filepath.Join(datadir.StagedName, datadir.Identity)

// TestRecoveryTable covers the table in docs/internals/storage.md. Each name starts with the row's number.
func TestRecoveryTable(t *testing.T) {
	rows := []struct {
		row   string
		made  change
		then  change
		plain opened // without Init
		init  opened
		class error // expected if refused; nil: ErrCorrupt or ErrNotFormatted
		text  string
	}{
		{"1 no folder", nothing, nothing, refused, isNew, ErrNotFormatted, "--init"},
		{"1 empty folder", emptyFolder, nothing, refused, isNew, ErrNotFormatted, "--init"},
		{"1 only the beginning of a restore", beginRestore, nothing, refused, isNew, ErrNotFormatted, "run that command again"},
		{"2 half-formatted: no identity, fresh database and log", fresh, removeIdentity, refused, isNew, ErrNotFormatted, "--init"},
		{"2 half-formatted: no identity, no database, fresh log", fresh, changes(removeIdentity, removeDatabase), refused, isNew, ErrNotFormatted, "--init"},
		{"2 half-formatted: no identity, fresh database, no log", fresh, changes(removeIdentity, removeLog), refused, isNew, ErrNotFormatted, "--init"},
		{"2 half-formatted: no identity, the head of an empty list, fresh log", freshList, removeIdentity, refused, isNew, ErrNotFormatted, "--init"},
		{"2 half-formatted: no identity, the head of an empty list, no log", freshList, changes(removeIdentity, removeLog), refused, isNew, ErrNotFormatted, "--init"},
		{"3 identity lost, records in the log", young, removeIdentity, refused, refused, nil, "repair rebuild"},
		{"3 identity lost, damaged records in the log", young, changes(removeIdentity, flipRecord), refused, refused, nil, "repair rebuild"},
		{"3 identity and database lost, records in the log", young, changes(removeIdentity, removeDatabase), refused, refused, nil, "repair rebuild"},
		{"4 identity lost, checkpoint in the database", old, removeIdentity, refused, refused, nil, "repair rebuild"},
		{"4 identity and log lost, checkpoint in the database", old, changes(removeIdentity, removeLog), refused, refused, nil, "repair rebuild"},
		{"4 identity lost, database damaged", old, changes(removeIdentity, removeLog, damageValue(format.BucketMeta, []byte(format.KeyState), flipLast)), refused, refused, nil, ""},
		{"5 identity damaged", old, flip(datadir.Identity, 20), refused, refused, ErrCorrupt, datadir.Identity},
		{"5 identity empty", old, func(t *testing.T, w *world) { writeFile(t, w, datadir.Identity, nil) }, refused, refused, ErrCorrupt, datadir.Identity},
		{"6 another cluster", old, rewriteIdentity(func(id *Identity) { id.Cluster = 8 }), refused, refused, ErrForeign, "cluster"},
		{"6 another role", old, rewriteIdentity(func(id *Identity) { id.Role = protocol.RoleLearner }), refused, refused, ErrForeign, "learner 1"},
		{"6 another id", old, rewriteIdentity(func(id *Identity) { id.ID = 2 }), refused, refused, ErrForeign, "acceptor 2"},
		{"6 another format", old, rewriteIdentity(func(id *Identity) { id.Version = 2 }), refused, refused, ErrForeign, "format 2"},
		{"7 database missing", old, removeDatabase, refused, refused, ErrCorrupt, datadir.Database},
		{"8 database of another store", old, rewriteIdentity(func(id *Identity) { id.Store = 77 }), refused, refused, ErrCorrupt, datadir.Database},
		{"8 database without identity", old, damageValue(format.BucketMeta, []byte(format.KeyIdentity), lose), refused, refused, ErrCorrupt, datadir.Database},
		{"9 identity in the database damaged", old, damageValue(format.BucketMeta, []byte(format.KeyIdentity), flipLast), refused, refused, ErrCorrupt, datadir.Database},
		{"9 state damaged", old, damageValue(format.BucketMeta, []byte(format.KeyState), flipLast), refused, refused, ErrCorrupt, datadir.Database},
		{"9 state lost", old, damageValue(format.BucketMeta, []byte(format.KeyState), lose), refused, refused, ErrCorrupt, datadir.Database},
		{"9 head damaged", old, damageValue(format.BucketMeta, []byte(format.KeyHead), flipLast), refused, refused, ErrCorrupt, datadir.Database},
		{"9 head lost", old, damageValue(format.BucketMeta, []byte(format.KeyHead), lose), refused, refused, ErrCorrupt, datadir.Database},
		{"9 vote damaged", changes(old, votesOfFormat1(vote(5, 60))), damageValue(format.BucketVotes, format.NumberKey(60), flipLast), refused, refused, ErrCorrupt, datadir.Database},
		{"9 vote lost", changes(old, votesOfFormat1(vote(5, 60))), damageValue(format.BucketVotes, format.NumberKey(60), lose), refused, refused, ErrCorrupt, datadir.Database},
		{"10 log missing, never checkpointed", young, removeLog, refused, refused, ErrCorrupt, datadir.Log},
		{"10 log missing, checkpointed", old, removeLog, refused, refused, ErrCorrupt, datadir.Log},
		{"11 log damaged before its end", young, flipRecord, refused, refused, ErrCorrupt, firstSegment},
		{"12 all there", young, nothing, isRestored, isRestored, nil, ""},
		{"12 all there, checkpointed", old, nothing, isRestored, isRestored, nil, ""},
		{"13 never used", fresh, nothing, isNew, isNew, nil, ""},
		{"19 an interrupted repair, the old store whole", old, repairing(datadir.PlanName, newIdentity), refused, refused, ErrForeign, datadir.Repair},
		{"19 an interrupted repair, no identity", old, changes(removeIdentity, repairing(datadir.PlanName, newIdentity)), refused, refused, ErrForeign, datadir.Repair},
		{"19 an interrupted repair, no store", emptyFolder, repairing(datadir.PlanName, newIdentity), refused, refused, ErrForeign, datadir.Repair},
		{"12 a repair without a plan", old, repairing(newIdentity), isRestored, isRestored, nil, ""},
		{"12 a repair that is done, but for its plan", old, repairing(datadir.PlanName), isRestored, isRestored, nil, ""},
		{"13 never used, with the head of an empty list", freshList, nothing, isNew, isNew, nil, ""},
		{"20 another state than a majority", old, diverged(1), refused, refused, ErrDiverged, datadir.DivergedFile},
		{"12 an earlier store in the folder had another state", old, diverged(2), isRestored, isRestored, nil, ""},
		{"21 the last batch damaged, a chunk refers to it", referred, flipRecord, refused, refused, ErrCorrupt, firstSegment},
	}
	for _, row := range rows {
		t.Run(row.row, func(t *testing.T) {
			for init, want := range map[bool]opened{false: row.plain, true: row.init} {
				w := newWorld(1)
				row.made(t, w)
				w.kill()
				row.then(t, w)
				before := w.fsFaults.Count(vfs.OpChange &^ vfs.OpMkdir)
				r, err := w.open(init)
				checkOpened(t, w, init, want, r, err, row.class, row.text)
				if want == refused && w.fsFaults.Count(vfs.OpChange&^vfs.OpMkdir) != before {
					t.Errorf("init %v: refused, but the folder was changed", init)
				}
			}
		})
	}
}

func checkOpened(t *testing.T, w *world, init bool, want opened, r Restored, err, class error, text string) {
	t.Helper()
	switch {
	case want == refused && err == nil:
		t.Errorf("init %v: opened", init)
	case want == refused:
		if class != nil && !errors.Is(err, class) || class == nil && !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrNotFormatted) {
			t.Errorf("init %v: an error of another class: %v", init, err)
		}
		if !strings.Contains(err.Error(), text) || !strings.Contains(err.Error(), testDir) {
			t.Errorf("init %v: the error does not name %q: %v", init, text, err)
		}
	case err != nil:
		t.Errorf("init %v: %v", init, err)
	case want == isNew:
		w.reference = referenceModel{chunks: map[uint64][]byte{}, checkpoint: Checkpoint{Head: w.head}}
		must(t, w.matchReference(r))
	default:
		must(t, w.matchReference(r))
	}
}

func TestATornLastBatchIsCutAndTheRestIsThere(t *testing.T) {
	w := opened1(t)
	must(t, w.commit(vote(1, 1)))
	end := w.store.Covered()
	w.fsFaults.Arm(vfs.Fault{Kinds: vfs.OpWrite, N: 1, Short: true, Err: errBoom})
	if err := w.commit(vote(1, 2), vote(1, 3)); !errors.Is(err, errBoom) {
		t.Fatal(err)
	}
	w.kill()
	r, err := w.open(false)
	must(t, err)
	if !r.Log.Torn || r.Log.End != end {
		t.Errorf("report %+v, want a torn tail behind %v", r.Log, end)
	}
	must(t, w.matchReference(r))
}

// If the newer meta page is damaged, bbolt falls back to the previous checkpoint.
// This must be detected if the log was already dropped up to the newer one.
func TestACheckpointOlderThanTheLogIsFoundOut(t *testing.T) {
	w := opened1(t)
	older := w.dbs.Crash()
	must(t, w.busy(1))
	must(t, w.close(nil))
	w.kill()
	w.dbs = older
	w.armFaults(vfs.Fault{}, kv.Fault{})
	if _, err := w.open(false); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), datadir.Log) {
		t.Errorf("opened with an older database: %v", err)
	}
}

func TestTwoProcessesCannotShareAStore(t *testing.T) {
	w := opened1(t)
	if _, _, err := Open(w.options(false)); !errors.Is(err, ErrLocked) {
		t.Errorf("second: %v", err)
	}
}

func TestWithoutInitAnEmptyFolderIsNotTouched(t *testing.T) {
	w := newWorld(1)
	if _, err := w.open(false); !errors.Is(err, ErrNotFormatted) {
		t.Fatal(err)
	}
	if _, err := w.fs.List(testDir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the directory exists: %v", err)
	}
}

func TestInitOnAStoreChangesNothingAboutIt(t *testing.T) {
	w := newWorld(1)
	old(t, w)
	first := w.store.Identity()
	r, err := w.open(true)
	must(t, err)
	must(t, w.matchReference(r))
	if w.store.Identity() != first || first.Store == 0 {
		t.Errorf("identity %v, was %v", w.store.Identity(), first)
	}
}

func TestOptionsThatNameNobodyAreRefused(t *testing.T) {
	for _, o := range []Options{
		{Want: testIdentity},
		{Dir: testDir, Want: Identity{Role: protocol.RoleAcceptor}},
		{Dir: testDir, Want: Identity{ID: 1}},
	} {
		if _, _, err := Open(o); err == nil {
			t.Errorf("%+v was accepted", o)
		}
	}
}

func TestAnIdentityReadsBackAndNothingElseDoes(t *testing.T) {
	for role := protocol.RoleClient; role.Valid(); role++ {
		id := Identity{Cluster: 1 << 63, Role: role, ID: 3, Store: 5, Version: FormatVersion}
		text := id.encode()
		if got, err := DecodeIdentity(text); got != id || err != nil {
			t.Errorf("%v: %v, %v", id, got, err)
		}
		for at := range text {
			text[at] ^= 1
			if got, err := DecodeIdentity(text); err == nil {
				t.Errorf("byte %d changed: %v", at, got)
			}
			text[at] ^= 1
		}
		if _, err := DecodeIdentity(append(text, ' ')); err == nil {
			t.Error("a longer text was accepted")
		}
	}
}

func FuzzDecodeState(f *testing.F) {
	st := newState(Position{Segment: 1, Offset: 2})
	st.bindings = []protocol.StoreBinding{binding(1).Pin, binding(2).Pin}
	f.Add(st.encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		st, err := decodeState(data)
		if err != nil {
			return
		}
		if again, err := decodeState(st.encode()); err != nil || len(again.bindings) != len(st.bindings) {
			t.Errorf("%x: %v", data, err)
		}
	})
}

func FuzzDecodeIdentity(f *testing.F) {
	f.Add(Identity{Cluster: 1, Role: protocol.RoleServer, ID: 3, Store: 5, Version: 1}.encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		if id, err := DecodeIdentity(data); err == nil && string(id.encode()) != string(data) {
			t.Errorf("%q was read as %v", data, id)
		}
	})
}
