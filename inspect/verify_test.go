package inspect

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/internal/lab/testutil/compat"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/storage/kv"
	"paxos/wal"
)

func TestAWholeStoreIsFoundWholeAndNothingIsChanged(t *testing.T) {
	dir := t.TempDir()
	m := smallStore(t, dir)
	before := contents(t, dir)
	found, sum := findings(t, dir)
	if len(found) > 0 {
		t.Errorf("found %v", found)
	}
	if sum.Chunks != 3 || sum.Entries != 3072 || sum.Votes != 0 || !sum.Clean || sum.Torn || sum.Damaged != 0 {
		t.Errorf("summary %+v", sum)
	}
	f, err := Open(dir, Options{Report: func(x Finding) { t.Error(x) }})
	must(t, err)
	s := f.Store()
	must(t, f.Close())
	if *s.Applied != m.list.Applied() || !s.Whole || s.Promised.Ballot != testBallot || s.Round != 3 || len(s.Votes) != 17 || s.List.Length != 3300 || len(s.List.Members) != 3 {
		t.Errorf("store %+v", s)
	}
	if !maps.Equal(before, contents(t, dir)) {
		t.Error("inspecting the store changed it")
	}
}

// State must read what Open of the store restores.
func TestTheStateIsWhatTheNodeWouldStartWith(t *testing.T) {
	dir := t.TempDir()
	smallStore(t, dir)
	f, err := Open(dir, Options{})
	must(t, err)
	got := f.State().Restored
	must(t, f.Close())
	id, _ := f.Identity()
	store, want, err := storage.Open(storage.Options{Dir: dir, Want: storage.Identity{Cluster: id.Cluster, Role: id.Role, ID: id.ID}})
	must(t, err)
	must(t, store.Close(nil))
	if got.Promised != want.Promised || got.Round != want.Round || got.Applied != want.Applied || len(got.Votes) != len(want.Votes) ||
		string(got.Head) != string(want.Head) || got.Log.Records != want.Log.Records || got.Log.End != want.Log.End {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestFoldersThatHoldNoStoreAreDistinguished(t *testing.T) {
	top := t.TempDir()
	smallStore(t, filepath.Join(top, "server-2"))
	_, err := Open(top, Options{})
	if !errors.Is(err, storage.ErrNotFormatted) || !strings.Contains(err.Error(), "server-2") {
		t.Errorf("the folder above: %v", err)
	}
	if _, err := Open(filepath.Join(top, "nowhere"), Options{}); !errors.Is(err, storage.ErrNotFormatted) {
		t.Errorf("no folder: %v", err)
	}
	dir := filepath.Join(top, "server-2")
	text, err := os.ReadFile(filepath.Join(dir, datadir.Identity))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, datadir.Identity), []byte(strings.Replace(string(text), "format 1", "format 9", 1)), 0o600))
	f, err := Open(dir, Options{})
	must(t, err) // with a wrong checksum, this is damage, not another format
	must(t, f.Close())
}

// If a file is missing, truncated or overwritten, it must be named, and the rest must be shown.
func TestDamagedFoldersShowWhatIsLeft(t *testing.T) {
	for _, c := range []struct {
		name   string
		damage func(dir string) error
		file   string // the file that must be named
	}{
		{"no database", func(dir string) error { return os.Remove(filepath.Join(dir, datadir.Database)) }, datadir.Database},
		{"an empty database", func(dir string) error { return os.Truncate(filepath.Join(dir, datadir.Database), 0) }, datadir.Database},
		{"a cut database", func(dir string) error { return os.Truncate(filepath.Join(dir, datadir.Database), 5*4096) }, datadir.Database},
		{"no log", func(dir string) error { return os.RemoveAll(filepath.Join(dir, datadir.Log)) }, datadir.Log},
		{"no first segment", func(dir string) error {
			names, err := filepath.Glob(filepath.Join(dir, datadir.Log, "*.wal"))
			return errors.Join(err, os.Remove(names[0]))
		}, ".wal"},
		{"garbage for an identity", func(dir string) error {
			return os.WriteFile(filepath.Join(dir, datadir.Identity), []byte("garbage"), 0o600)
		}, datadir.Identity},
		{"garbage for a database", func(dir string) error {
			return os.WriteFile(filepath.Join(dir, datadir.Database), []byte(strings.Repeat("garbage ", 4096)), 0o600)
		}, datadir.Database},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			smallStore(t, dir)
			must(t, c.damage(dir))
			found, _ := findings(t, dir)
			named := false
			for _, x := range found {
				named = named || strings.HasSuffix(x.File, c.file)
			}
			if !named {
				t.Errorf("%s is not named: %v", c.file, found)
			}
			f, err := Open(dir, Options{})
			must(t, err)
			s := f.Store()
			must(t, f.Close())
			if s.ID != 2 {
				t.Errorf("the identity was not read: %+v", s)
			}
		})
	}
}

func TestLeftoversAreNotes(t *testing.T) {
	dir := t.TempDir()
	smallStore(t, dir)
	for _, name := range []string{"identity.new", "checkpoint.db.new", "notes.txt", "log/0000000000000009.new"} {
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	found, sum := findings(t, dir)
	if len(found) != 4 || sum.Damaged != 0 || sum.Notes != 4 {
		t.Errorf("found %v", found)
	}
}

// An image of a program's state machine covers the dropped chunks. The
// store is complete without these, but not without a piece of the image.
func TestImagesStandForChunksThatAreDropped(t *testing.T) {
	dir := t.TempDir()
	m := newMaker(t, dir, 64<<10)
	for range 60 {
		m.decide(m.values(100))
	}
	m.checkpoint()
	for index := uint64(3000); index <= 5000; index += 2000 {
		w, err := m.store.DB.BeginImage()
		must(t, err)
		for n := range uint32(3) {
			raw := []byte(strings.Repeat("state ", 100+int(n)))
			must(t, w.Put(storage.Piece{Number: n, Data: list.EncodePiece(nil, raw), Bytes: len(raw)}))
		}
		must(t, w.Finish(index))
	}
	m.close()
	found, sum := findings(t, dir)
	if len(found) > 0 || sum.Pieces != 6 || sum.Chunks != 3 {
		t.Errorf("%+v: %v", sum, found)
	}
	f := open(t, dir)
	entries := 0
	must(t, f.Entries(0, func(uint64, []byte) error { entries++; return nil }))
	if s := f.Store(); s.Image == nil || s.Image.Index != 5000 || entries != 6000-2*protocol.ChunkEntries {
		t.Errorf("%+v, %d entries", s.Image, entries)
	}
	db, err := kv.OpenBolt(filepath.Join(dir, datadir.Database), false)
	must(t, err)
	must(t, db.Update(func(tx kv.Tx) error { return tx.Delete(format.BucketImages, format.NumberKey(2<<32|1)) }))
	must(t, db.Close())
	if found, _ := findings(t, dir); len(found) != 1 || !strings.Contains(found[0].Detail, "2 pieces instead of 3") {
		t.Errorf("without a piece: %v", found)
	}
}

func TestAMissingVoteOfFormat1IsFound(t *testing.T) {
	dir := filepath.Join(compat.Unpack(t, "votes"), "server-2")
	if found, sum := findings(t, dir); len(found) > 0 || sum.Votes != 12 {
		t.Errorf("an intact store: %d votes, %v", sum.Votes, found)
	}
	db, err := kv.OpenBolt(filepath.Join(dir, datadir.Database), false)
	must(t, err)
	must(t, db.Update(func(tx kv.Tx) error { return tx.Delete(format.BucketVotes, format.NumberKey(36)) }))
	must(t, db.Close())
	if found, _ := findings(t, dir); len(found) != 1 || !strings.Contains(found[0].Detail, "11 votes instead of") {
		t.Errorf("without a vote: %v", found)
	}
}

// Everything that the state counts must be present or reported as missing.
func TestWhatIsMissingIsFound(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(tx kv.Tx) error
		says   string
	}{
		{"a chunk in the middle", func(tx kv.Tx) error { return tx.Delete(format.BucketChunks, format.NumberKey(1)) }, "chunks 1 to 1 are missing"},
		{"the last chunk", func(tx kv.Tx) error { return tx.Delete(format.BucketChunks, format.NumberKey(2)) }, "chunks 2 to 2 are missing"},
		{"all chunks", func(tx kv.Tx) error { return tx.Clear(format.BucketChunks) }, "needs 3 chunks"},
		{"the head", func(tx kv.Tx) error { return tx.Delete(format.BucketMeta, []byte(format.KeyHead)) }, "the head is not that"},
		{"the state", func(tx kv.Tx) error { return tx.Delete(format.BucketMeta, []byte(format.KeyState)) }, "no readable state"},
		{"everything", func(tx kv.Tx) error { return tx.Clear(format.BucketMeta) }, "meta is missing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			smallStore(t, dir)
			db, err := kv.OpenBolt(filepath.Join(dir, datadir.Database), false)
			must(t, err)
			must(t, db.Update(c.change))
			must(t, db.Close())
			found, _ := findings(t, dir)
			for _, x := range found {
				if strings.Contains(x.Detail, c.says) {
					return
				}
			}
			t.Errorf("%q is not reported: %v", c.says, found)
		})
	}
}

// A state machine whose Snapshot writes nothing has an image without pieces.
func TestAnEmptyImageIsNotDamage(t *testing.T) {
	dir := t.TempDir()
	m := newMaker(t, dir, 64<<10)
	m.decide(m.values(10))
	m.checkpoint()
	image, err := m.store.DB.BeginImage()
	must(t, err)
	must(t, image.Finish(10))
	m.close()
	if found, _ := findings(t, dir); len(found) > 0 {
		t.Errorf("found %v", found)
	}
}

func TestOneDamageCountsOnce(t *testing.T) {
	original := t.TempDir()
	smallStore(t, original)
	s := open(t, original).State()
	segment := func(n uint64) string { return wal.SegmentPath(datadir.Log, n) }
	cut := func(path string) error { return os.Truncate(path, 100) }
	change := func(at int64) func(string) error {
		return func(path string) error {
			data, err := os.ReadFile(path)
			must(t, err)
			data[at]++
			return os.WriteFile(path, data, 0o600)
		}
	}
	for name, c := range map[string]struct {
		file   string
		damage func(path string) error
		notes  int
	}{
		"a cut at the checkpoint":   {segment(s.Saved.Covers.Segment), cut, 0},
		"a cut before it":           {segment(1), cut, 1},
		"a lost segment before it":  {segment(1), os.Remove, 0},
		"a lost segment after it":   {segment(s.Saved.Covers.Segment + 1), os.Remove, 0},
		"a changed record after it": {segment(s.Saved.Covers.Segment + 1), change(200), 0},
		"a changed state":           {datadir.Database, change(s.at.state + 10), 0},
		"a cut after it":            {segment(s.Saved.Covers.Segment + 1), func(path string) error { return os.Truncate(path, 600) }, 0},
		"a cut database":            {datadir.Database, func(path string) error { return os.Truncate(path, 10_000) }, 0},
		"an empty database":         {datadir.Database, func(path string) error { return os.Truncate(path, 0) }, 0},
	} {
		dir := t.TempDir()
		must(t, os.CopyFS(dir, os.DirFS(original)))
		must(t, c.damage(filepath.Join(dir, c.file)))
		if found, sum := findings(t, dir); sum.Damaged != 1 || sum.Notes != c.notes {
			t.Errorf("%s: %v", name, found)
		}
	}
}

func TestVerifyNeedsNoMoreMemoryOnManyProcessors(t *testing.T) {
	dir := t.TempDir()
	m := newMaker(t, dir, 4<<20)
	m.size = 256
	for range 32 * 8 {
		m.decide(m.values(protocol.ChunkEntries / 8))
	}
	m.checkpoint()
	m.close()
	allocated := func(processors int) uint64 {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(processors))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if found, sum := findings(t, dir); len(found) > 0 || sum.Chunks != 32 {
			t.Fatalf("found %v in %d chunks", found, sum.Chunks)
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := allocated(8), allocated(64); many > few+few/4 {
		t.Errorf("%d bytes allocated on 64 processors, %d on 8", many, few)
	}
}

func TestDamageInALargeChunkIsFound(t *testing.T) {
	dir := t.TempDir()
	m := newMaker(t, dir, 4<<20)
	m.size = 3 * largeBytes / 2 / protocol.ChunkEntries
	var last protocol.Value
	for range 2 * 128 { // the second chunk goes to the database
		last = m.values(protocol.ChunkEntries / 128)
		m.decide(last)
	}
	m.checkpoint()
	m.close()
	if found, _ := findings(t, dir); len(found) > 0 {
		t.Fatalf("found %v before the damage", found)
	}

	path := filepath.Join(dir, datadir.Database)
	data, err := os.ReadFile(path)
	must(t, err)
	data[bytes.Index(data, last[len(last)-16:])]++
	must(t, os.WriteFile(path, data, 0o600))
	if found, sum := findings(t, dir); sum.Damaged != 1 || !strings.Contains(fmt.Sprint(found), "chunk 1:") {
		t.Errorf("found %v, want damage in chunk 1", found)
	}
}
