package storage

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/vfs"
	"paxos/wal"
)

func TestAStoreEndsWhenItsFilesAreNoLongerInPlace(t *testing.T) {
	remove := func(name string) func(string) error {
		return func(dir string) error { return os.RemoveAll(filepath.Join(dir, name)) }
	}
	for name, displace := range map[string]func(dir string) error{
		"folder":   remove(""),
		"identity": remove(datadir.Identity),
		"database": remove(datadir.Database),
		"log":      remove(datadir.Log),
		"segment":  remove(firstSegment),
		"moved":    func(dir string) error { return os.Rename(dir, dir+"-moved") },
		"replaced by a copy": func(dir string) error {
			return errors.Join(os.Rename(dir, dir+"-moved"), os.CopyFS(dir, os.DirFS(dir+"-moved")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := onDisk(t, filepath.Join(t.TempDir(), "store"))
			defer w.store.Close(nil)
			must(t, w.commit(vote(1, 1)))
			must(t, w.store.CheckFolder())
			must(t, displace(w.real))
			if err := w.store.CheckFolder(); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), w.real) {
				t.Errorf("check: %v", err)
			}
			if err := w.commit(vote(1, 2)); !errors.Is(err, ErrCorrupt) {
				t.Errorf("the next commit: %v", err)
			}
		})
	}
}

func TestAMissingLogIsNamedAndNotCreated(t *testing.T) {
	for name, mountPoint := range map[string]bool{"no folder": false, "an empty folder": true} {
		t.Run(name, func(t *testing.T) {
			o := Options{Dir: t.TempDir(), Want: testIdentity, Salvage: func([]byte) bool { return true }}
			_, err := Create(o, contents())
			log := filepath.Join(o.Dir, datadir.Log)
			must(t, errors.Join(err, os.RemoveAll(log)))
			if mountPoint {
				must(t, os.Mkdir(log, 0o700))
			}
			_, _, err = Open(o)
			if !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "the log is missing, "+log) || !strings.Contains(err.Error(), datadir.Remedy) {
				t.Error(err)
			}
			if files, err := os.ReadDir(log); len(files) > 0 || (err == nil) != mountPoint {
				t.Errorf("afterwards: %v, %v", files, err)
			}
		})
	}
}

func TestAPanicInAnOptionReleasesTheStore(t *testing.T) {
	o := Options{Dir: t.TempDir(), Want: testIdentity}
	_, err := Create(o, contents())
	must(t, err)
	func() {
		defer func() {
			if recover() == nil {
				t.Error("Open hides the panic")
			}
		}()
		buggy := o
		buggy.Sync = func(vfs.File) error { panic("a bug") }
		_, _, _ = Open(buggy)
	}()
	s, _, err := Open(o)
	must(t, err)
	must(t, s.Close(nil))
}

func TestAStoreStaysInItsFolderWhenTheWorkingDirectoryChanges(t *testing.T) {
	t.Chdir(t.TempDir())
	w := onDisk(t, "store")
	t.Chdir(t.TempDir())
	must(t, errors.Join(w.commit(vote(1, 1)), w.store.CheckFolder(), w.store.Close(nil)))
}

// withChunksInLog returns a store with a chunk for each of some ranges of instances, all of which are in the log.
func withChunksInLog(t *testing.T, w *world, last protocol.Instance, chunks ...[2]protocol.Instance) *world {
	w.store.DB.front.logBytes = 1 << 20
	votesIn(t, w, 1, last)
	c := w.freeze(last)
	for n, instances := range chunks {
		var entries []protocol.Extract
		for i := instances[0]; i <= instances[1]; i++ {
			entries = append(entries, protocol.Extract{Instance: i, Block: vote(5, i).Vote.Value})
		}
		c.Chunks = append(c.Chunks, Chunk{Number: uint64(n), InLog: w.store.DB.Find(entries)})
	}
	c.ChunkCount = uint64(len(chunks))
	must(t, w.store.DB.Checkpoint(c))
	return w
}

func (w *world) deleteSegment(t *testing.T, n uint64) {
	must(t, w.fs.Remove(wal.SegmentPath(w.store.files.logDir(), n)))
}

func TestTheValuesBeforeADeletedSegmentAreDueToMove(t *testing.T) {
	w := withChunksInLog(t, opened1(t), 200, [2]protocol.Instance{1, 1}, [2]protocol.Instance{2, 199}, [2]protocol.Instance{200, 200})
	var reports []error
	w.store.Reader.onDamage = func(d *Damage) { reports = append(reports, d) }
	must(t, w.store.CheckFolder())
	if due := w.store.DB.FirstExcess(9); len(due) > 0 || len(reports) > 0 {
		t.Fatal("at first: ", due, reports)
	}
	w.deleteSegment(t, 2)
	must(t, errors.Join(w.store.CheckFolder(), w.store.CheckFolder()))
	if len(reports) != 1 || !strings.Contains(reports[0].Error(), "02.wal is missing") {
		t.Error(reports)
	}
	if due := w.store.DB.FirstExcess(9); !slices.Equal(due, []uint64{0, 1}) {
		t.Error(due)
	}
}

func TestAChunkIsCombinedOnlyFromAllItsParts(t *testing.T) {
	var want []byte
	without := func(segment uint64) *Saved {
		w := withChunksInLog(t, opened1(t), 200, [2]protocol.Instance{1, 200})
		var err error
		want, err = w.store.Chunk(0)
		must(t, err)
		w.deleteSegment(t, segment)
		w.store.Reader.readOnly = true
		return &Saved{db: w.store.DB}
	}
	own := without(1)
	if got := own.CombineChunk(0, []*Saved{without(2)}); !bytes.Equal(got, want) {
		t.Errorf("%d bytes, want %d", len(got), len(want))
	}
	if got := own.CombineChunk(0, []*Saved{without(1)}); got != nil {
		t.Errorf("without the first segment: %d bytes", len(got))
	}
}
