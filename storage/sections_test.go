package storage

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"paxos/internal/core/section"
	"paxos/internal/folder/format"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
)

// textEntries returns the entries of a chunk with several sections.
func textEntries(chunk uint64) (entries [][]byte) {
	for i := range protocol.ChunkEntries {
		entries = append(entries, protocol.AppendPayload(nil, fmt.Appendf(nil, "%-70s", fmt.Sprintf("entry %d of chunk %d", i, chunk))))
	}
	return entries
}

func textChunk(number uint64, e list.Encoding) Chunk {
	return Chunk{Number: number, Data: e.Append(nil, slices.Concat(textEntries(number)...))}
}

// withSections writes chunk 0 to the log, chunk 1 in sections, chunk 2 uncompressed, and chunk 3 as a whole.
func withSections(t *testing.T, w *world) {
	var closed list.Closed
	i := protocol.Instance(0)
	for some := range slices.Chunk(textEntries(0), 32) {
		i++
		v := vote(5, i)
		v.Vote.Value = slices.Concat(some...)
		must(t, w.commit(v))
		closed.Entries = append(closed.Entries, protocol.Extract{Instance: i, Count: len(some), Block: v.Vote.Value})
	}
	inLog := w.store.DB.Find(closed.Entries)
	inLog.Before, inLog.After = closed.Frame()
	raw := list.Closed{Entries: []protocol.Extract{{Block: slices.Concat(textEntries(2)...)}}}
	before, after := raw.Frame()
	c := w.freeze(i)
	c.Chunks = []Chunk{{InLog: inLog}, textChunk(1, list.Encoding{}), {Number: 2, Data: append(raw.Raw(before), after...)}, textChunk(3, list.Encoding{Whole: true})}
	must(t, w.store.DB.Checkpoint(c))
}

func indexing(w *world) *world {
	w.store.DB.SetIndexing(true)
	return w
}

// readable returns the chunks of withSections that can be read entirely in sections.
func (w *world) readable(t *testing.T) (chunks []uint64) {
	t.Helper()
	for n := range uint64(4) {
		entries, next := textEntries(n), 0
		check := func(s section.Section) bool {
			if s.EntriesBefore != next || s.Entries > 256 || !bytes.Equal(s.Block, slices.Concat(entries[next:][:s.Entries]...)) {
				t.Fatalf("chunk %d, entry %d: a wrong section of %d entries after %d", n, next, s.Entries, s.EntriesBefore)
			}
			next += s.Entries
			return true
		}
		for w.store.Reader.ReadSections(section.Place{Chunk: n, Skip: next, Ahead: 300}, check) {
		}
		if next == len(entries) {
			chunks = append(chunks, n)
		}
	}
	return chunks
}

func (w *world) wantReadable(t *testing.T, when string, want ...uint64) {
	t.Helper()
	if got := w.readable(t); !slices.Equal(got, want) {
		t.Errorf("%s, chunks %v have sections, want %v", when, got, want)
	}
}

func (w *world) indexes(t *testing.T) (n int) {
	must(t, w.store.Reader.db.View(func(tx kv.Tx) error {
		return tx.Keys(format.BucketSections, nil, func([]byte) error { n++; return nil })
	}))
	return n
}

func (w *world) ensureIndexes(t *testing.T) {
	must(t, w.store.DB.EnsureIndexes([]uint64{0, 1, 2, 3}))
}

func TestSectionsAreReadFromTheLogAndTheDatabase(t *testing.T) {
	for _, w := range []*world{opened1(t), onDisk(t, filepath.Join(t.TempDir(), "store"))} {
		withSections(t, indexing(w))
		w.wantReadable(t, "after the checkpoint", 0, 1, 2)
		must(t, w.store.DB.MoveChunks([]Chunk{textChunk(0, list.Encoding{})}))
		w.wantReadable(t, "after the move", 0, 1, 2)
		must(t, w.store.DB.ReplaceChunk(textChunk(1, list.Encoding{Whole: true})))
		must(t, w.store.DB.ReplaceChunk(textChunk(3, list.Encoding{})))
		if w.wantReadable(t, "after the repairs", 0, 2, 3); w.indexes(t) != 3 {
			t.Errorf("%d indexes for 3 chunks", w.indexes(t))
		}
		must(t, w.close(nil))
	}
}

func TestIndexesAreMadeLaterForAStoreThatHasNone(t *testing.T) {
	w := opened1(t)
	withSections(t, w)
	if w.ensureIndexes(t); w.indexes(t) != 0 {
		t.Errorf("%d indexes in a store that must not make any", w.indexes(t))
	}
	before := w.store.Stats().Transactions
	indexing(w).ensureIndexes(t)
	w.wantReadable(t, "afterwards", 0, 1, 2)
	if w.ensureIndexes(t); w.store.Stats().Transactions != before+1 {
		t.Errorf("%d transactions, want 1", w.store.Stats().Transactions-before)
	}
}

func TestADamagedSectionIsLeftToTheReadOfTheChunk(t *testing.T) {
	w := opened1(t)
	w.mark = w.store.Covered().Offset + 200 // within the first value
	withSections(t, indexing(w))
	w.kill()
	found := new([]*Damage)
	_, err := w.openRepairing(found)
	must(t, err)
	flipRecord(t, w)
	for _, n := range []uint64{1, 2} {
		damageValue(format.BucketChunks, format.NumberKey(n), func(b []byte) []byte { b[len(b)/2] ^= 4; return b })(t, w)
	}
	w.wantReadable(t, "after the damage")
	for n := range uint64(3) {
		if _, err := w.store.Chunk(n); !IsDamage(err) {
			t.Errorf("read chunk %d: %v", n, err)
		}
	}
}

func TestAFailedReadOfASectionDoesNotEndTheStore(t *testing.T) {
	w := indexing(opened1(t))
	withSections(t, w)
	w.fsFaults.Arm(vfs.Fault{Kinds: vfs.OpOpen, N: 1, Err: errBoom})
	w.wantReadable(t, "with the fault", 1, 2)
	w.wantReadable(t, "after it", 0, 1, 2)
}

func TestADamagedIndexIsReportedAndMadeAgain(t *testing.T) {
	w := opened1(t)
	withSections(t, indexing(w))
	w.kill()
	found := new([]*Damage)
	_, err := w.openRepairing(found)
	must(t, err)
	damageValue(format.BucketSections, format.NumberKey(1), func(b []byte) []byte { b[4] ^= 1; return b })(t, w) // a count, which no section checks
	w.wantReadable(t, "after the damage", 0, 2)
	if err := w.store.DB.CheckCheckpoint(); !IsDamage(err) || len(*found) != 1 || (*found)[0].Structure {
		t.Fatalf("%v, reported: %+v", err, *found)
	}
	must(t, w.store.DB.CheckCheckpoint())
	indexing(w).ensureIndexes(t)
	w.wantReadable(t, "after the repair", 0, 1, 2)
}

func TestNeitherReadersNorTheScrubberEndAStoreAtADamagedPageOfIndexes(t *testing.T) {
	w := indexing(onDisk(t, filepath.Join(t.TempDir(), "store")))
	w.store.Reader.onDamage = func(*Damage) {}
	var chunks []Chunk
	for n := range uint64(20) { // enough for a page of their own
		chunks = append(chunks, textChunk(n, list.Encoding{}))
	}
	must(t, w.store.DB.PutChunks(chunks))
	data, err := os.ReadFile(w.store.files.dbPath)
	must(t, err)
	file, err := os.OpenFile(w.store.files.dbPath, os.O_WRONLY, 0)
	must(t, err)
	defer file.Close()
	_, err = file.WriteAt(make([]byte, 4096), int64(bytes.Index(data, chunks[1].index())&^4095))
	must(t, err)

	if damage, ok := errors.AsType[*Damage](w.store.DB.CheckCheckpoint()); !ok || !damage.Structure {
		t.Errorf("the check reports %v", damage)
	}
	must(t, w.store.DB.EnsureIndexes([]uint64{1}))
	w.wantReadable(t, "after the damage")
	if data, err := w.store.Chunk(1); err != nil || !bytes.Equal(data, chunks[1].Data) {
		t.Errorf("a chunk of %d bytes, %v", len(data), err)
	}
	must(t, w.close(nil))
}

// An earlier release ignores the indexes when it moves and deletes chunks.
func TestIndexesThatAnEarlierReleaseHasLeftDoNoHarm(t *testing.T) {
	w := indexing(opened1(t))
	withSections(t, w)
	must(t, w.store.Reader.db.Update(func(tx kv.Tx) error {
		must(t, tx.Delete(format.BucketChunks, format.NumberKey(1)))
		return put(tx, format.BucketChunks, format.NumberKey(2), textChunk(2, list.Encoding{Whole: true}).Data)
	}))
	w.wantReadable(t, "after the upgrade", 0)
	c := w.freeze(32)
	c.ChunkCount = 3
	c.Floor = 3
	must(t, w.store.DB.Checkpoint(c))
	if n := w.indexes(t); n != 0 {
		t.Errorf("%d indexes are left after a trim", n)
	}
	must(t, w.store.DB.EnsureIndexes([]uint64{1, 2}))
	if n := w.indexes(t); n != 0 {
		t.Errorf("%d indexes were made for trimmed chunks", n)
	}
}
