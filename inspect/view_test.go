package inspect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/node"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

const chunk = protocol.ChunkEntries

// numbered returns the entry at an index of the lists in these tests.
func numbered(index uint64) []byte { return fmt.Appendf(nil, "%0200d", index) }

// fill appends to a list until it has a length.
func fill(t *testing.T, s *node.Server, length uint64) {
	t.Helper()
	must(t, s.Barrier(t.Context()))
	for next := s.View().Length(); next < length; {
		var payloads [][]byte
		for ; next < length && len(payloads) < 256; next++ {
			payloads = append(payloads, numbered(next))
		}
		_, err := s.Append(t.Context(), payloads)
		must(t, err)
	}
}

// stoppedList returns the folder of a stopped node with five chunks and a tail.
func stoppedList(t *testing.T) (dir string, length uint64) {
	t.Helper()
	dir = t.TempDir()
	length = 5*chunk + 10
	s := startNode(t, dir, nil)
	fill(t, s, length)
	must(t, s.Stop())
	return dir, length
}

// trim starts the node, trims its list, and waits until its store has dropped the chunks before an index.
func trim(t *testing.T, dir string, before uint64) {
	t.Helper()
	_, err := startNode(t, dir, nil).Trim(t.Context(), before)
	must(t, err)
	ensure.Soon(t, "the chunks are dropped", func() bool {
		f := open(t, dir)
		defer f.Close()
		return f.State().Images.Kept == before/chunk
	})
}

// listPausing reads a list of numbered entries, and calls pause at the first one. It returns how many it has read.
func listPausing(t *testing.T, f *Folder, pause func()) (read uint64, err error) {
	t.Helper()
	err = f.Entries(0, func(index uint64, payload []byte) error {
		if index != read || !bytes.Equal(payload, numbered(index)) {
			t.Fatalf("entry %d is %q, after %d entries", index, payload, read)
		}
		if read++; read == 1 {
			pause()
		}
		return nil
	})
	return read, err
}

func TestAListContinuesInNewViewsUpToItsFirstEnd(t *testing.T) {
	dir, length := stoppedList(t)
	f := open(t, dir)
	var s *node.Server
	read, err := listPausing(t, f, func() {
		s = startNode(t, dir, nil)
		fill(t, s, 5*length)
	})
	if err != nil || read != length || f.now.host == nil || f.Process() != ProcessStopped {
		t.Errorf("a stopped node was started: %d of %d entries: %v", read, length, err)
	}

	// The view ends after each batch, more often than one piece of work may take a new one.
	f = open(t, dir)
	views := map[*view]bool{}
	read = 0
	must(t, f.Entries(0, func(uint64, []byte) error {
		read++
		views[f.now] = true
		f.now.host.close()
		return nil
	}))
	if read != 5*length || len(views) <= maxViews {
		t.Errorf("%d of %d entries in %d views", read, 5*length, len(views))
	}
}

func TestATrimmedChunkIsAGapAndNotDamage(t *testing.T) {
	dir, _ := stoppedList(t)
	f, compared := open(t, dir), open(t, dir)
	compared.State()
	saved, err := open(t, dir).OpenSaved()
	must(t, err)
	read, err := listPausing(t, f, func() { trim(t, dir, 3*chunk+5) })
	if read != chunk || !errors.Is(err, list.ErrTrimmed) || !strings.Contains(err.Error(), "entries 1024 to 3071") {
		t.Errorf("%d entries: %v", read, err)
	}
	if _, err := saved.Chunk(2); !errors.Is(err, list.ErrTrimmed) {
		t.Errorf("a trimmed chunk of the checkpoint: %v", err)
	}
	if _, err := saved.Chunk(3); err != nil {
		t.Errorf("a retained chunk of the checkpoint: %v", err)
	}

	// A comparison goes on behind the gap, and names it.
	other := t.TempDir()
	s := startNode(t, other, nil)
	fill(t, s, 4*chunk)
	must(t, s.Stop())
	shorter := open(t, other)
	shorter.first.founding = compared.first.founding
	o, err := Summarize([]*Folder{compared, shorter})
	must(t, err)
	if o.Result != AgreeSoFar || !strings.Contains(fmt.Sprint(o.Caveats), "entries 0 to 3071 were not all compared") || o.Length != 5*chunk+10 {
		t.Errorf("%s, %d values: %q", o.Result, o.Length, o.Caveats)
	}
	s = startNode(t, other, nil)
	_, err = s.Append(t.Context(), [][]byte{[]byte("another value")})
	must(t, errors.Join(err, s.Stop()))
	shorter = open(t, other)
	shorter.first.founding = compared.first.founding
	if d, err := Diff([]*Folder{compared, shorter}); err != nil || d.Lists == nil || d.Lists.Index != 4*chunk {
		t.Errorf("a difference behind the gap: %+v, %v", d.Lists, err)
	}
}

// successor describes a store that replaces another one.
type successor struct {
	cluster  protocol.ClusterID
	founding protocol.FoundingID
	length   uint64
	first    uint64 // the values below it are trimmed
}

// install replaces the store in a folder.
func (s successor) install(t *testing.T, dir string) {
	t.Helper()
	state := list.New(list.Options{})
	apply := func(v protocol.Value) { state.Apply(state.Applied()+1, v, new(protocol.Effects)) }
	apply(protocol.Value(nil).AppendOpen(protocol.Nonce{1}))
	for i := range s.length {
		apply(protocol.Value(nil).AppendRun(protocol.Run{Session: 1, First: protocol.Seq(i + 1), Count: 1, Block: protocol.AppendPayload(nil, numbered(i))}))
	}
	if s.first > 0 {
		apply(protocol.Value(nil).AppendRetain(&protocol.Retain{Before: s.first}))
	}
	head, chunks := state.AppendHead(nil), state.TakeClosed()
	must(t, os.RemoveAll(dir))
	_, err := storage.Create(storage.Options{Dir: dir, Want: storage.Identity{Cluster: s.cluster, Role: protocol.RoleServer, ID: 4}}, storage.Contents{
		Founding: s.founding, Applied: state.Applied(), Head: head, ChunkCount: s.length / chunk,
		Chunk: func(n uint64) ([]byte, error) { return list.EncodeChunk(nil, chunks[n].Raw), nil },
	})
	must(t, err)
}

func TestAListContinuesOnlyInTheSameClusterAndFounding(t *testing.T) {
	const length = 4*chunk + 10
	for name, c := range map[string]struct {
		founding protocol.FoundingID // of the first store
		next     successor
		read     uint64
		err      error
	}{
		"rebuilt":             {9, successor{cluster: 7, founding: 9, length: 2 * length}, length, nil},
		"rebuilt and behind":  {9, successor{cluster: 7, founding: 9, length: 2 * chunk}, 2 * chunk, ErrChanged},
		"rebuilt and trimmed": {9, successor{cluster: 7, founding: 9, length: length, first: chunk + 1}, chunk, list.ErrTrimmed},
		"another cluster":     {9, successor{cluster: 8, founding: 9, length: length}, chunk, ErrChanged},
		"another founding":    {9, successor{cluster: 7, founding: 10, length: length}, chunk, ErrChanged},
		"unknown foundings":   {0, successor{cluster: 7, length: length}, chunk, ErrChanged},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			successor{cluster: 7, founding: c.founding, length: length}.install(t, dir)
			saved, err := open(t, dir).OpenSaved()
			must(t, err)
			read, err := listPausing(t, open(t, dir), func() { c.next.install(t, dir) })
			if read != c.read || !errors.Is(err, c.err) {
				t.Errorf("%d entries, %v; want %d, %v", read, err, c.read, c.err)
			}
			if _, err := saved.Chunk(min(c.read/chunk, 3)); !errors.Is(err, c.err) {
				t.Errorf("the next chunk of the checkpoint: %v, want %v", err, c.err)
			}
		})
	}
}

func TestTheListOfADivergedStoreDoesNotContinueInItsSuccessor(t *testing.T) {
	dir := t.TempDir()
	store := successor{cluster: 7, founding: 9, length: 3 * chunk}
	store.install(t, dir)
	must(t, os.WriteFile(filepath.Join(dir, "diverged"), nil, 0o600))
	if read, err := listPausing(t, open(t, dir), func() { store.install(t, dir) }); read != chunk || !errors.Is(err, ErrChanged) {
		t.Errorf("%d entries: %v", read, err)
	}
}

func TestEachChangeOfAStoppedStoreEndsItsView(t *testing.T) {
	// These keep the time of the file, as a file system with coarse times does.
	overwrite := func(name string, offset int64) func(string) {
		return func(dir string) {
			path := filepath.Join(dir, name)
			info, err := os.Stat(path)
			must(t, err)
			file, err := os.OpenFile(path, os.O_WRONLY, 0)
			must(t, err)
			_, err = file.WriteAt([]byte("changed"), offset)
			must(t, errors.Join(err, file.Close(), os.Chtimes(path, time.Time{}, info.ModTime())))
		}
	}
	for name, change := range map[string]func(dir string){
		"identity":       func(dir string) { touch(t, dir, datadir.Identity) },
		"database":       func(dir string) { touch(t, dir, datadir.Database) },
		"meta page":      overwrite(datadir.Database, 4096+64),
		"end of the log": overwrite(filepath.Join(datadir.Log, wal.EndName), 8),
		"log's folder":   func(dir string) { touch(t, dir, datadir.Log) },
		"last segment":   func(dir string) { touch(t, wal.SegmentPath(filepath.Join(dir, datadir.Log), 1)) },
		"plan":           func(dir string) { must(t, os.MkdirAll(filepath.Join(dir, "repair", "plan"), 0o700)) },
		"rebuild":        func(dir string) { must(t, os.MkdirAll(filepath.Join(dir, "rebuilds", "moving"), 0o700)) },
	} {
		m := newMaker(t, t.TempDir(), 0)
		m.close()
		f := open(t, m.dir)
		before := f.now.holds(false)
		if change(m.dir); !before || f.now.holds(false) {
			t.Errorf("%s: the view held before: %t, and after: %t", name, before, !f.now.ended)
		}
	}
}

// touch changes the time of a file.
func touch(t *testing.T, path ...string) {
	t.Helper()
	info, err := os.Stat(filepath.Join(path...))
	must(t, err)
	must(t, os.Chtimes(filepath.Join(path...), time.Time{}, info.ModTime().Add(time.Hour)))
}

// atEachStep makes f call do whenever it has read something.
func atEachStep(f *Folder, do func()) {
	f.pace.reported = time.Time{}
	f.pace.progress = func(int64) {
		f.pace.reported = time.Time{}
		do()
	}
}

// summaries are the readers that need more than a list. Each reports whether its result is that of smallStore.
var summaries = map[string]func(*Folder) (bool, error){
	"store": func(f *Folder) (bool, error) { return f.Store().List != nil, f.Err() },
	"verify": func(f *Folder) (bool, error) {
		sum, err := f.Verify(context.Background(), func(Finding) {})
		return sum.Chunks == 3 && sum.Damaged == 0, err
	},
	"stats": func(f *Folder) (bool, error) {
		st, err := f.Stats()
		return st.Chunks == 3 && len(st.Distributions) == 6, err
	},
	"overview": func(f *Folder) (bool, error) {
		o, err := Summarize([]*Folder{f})
		return o.Result == Agree && o.Length == 3300, err
	},
	"instance": func(f *Folder) (bool, error) {
		e, err := Explain([]*Folder{f}, 40)
		return e.Verdict == VerdictOpen, err
	},
}

func TestASummaryStartsAgainABoundedNumberOfTimes(t *testing.T) {
	dir := t.TempDir()
	smallStore(t, dir)
	for name, summary := range summaries {
		f := open(t, dir)
		changes := 2
		atEachStep(f, func() {
			if changes--; changes >= 0 {
				touch(t, dir, datadir.Database)
			}
		})
		if right, err := summary(f); !right || err != nil {
			t.Errorf("%s, after two changes: right: %t, %v", name, right, err)
		}
		f = open(t, dir)
		atEachStep(f, func() { touch(t, dir, datadir.Database) })
		if right, err := summary(f); right || !errors.Is(err, ErrChanged) || !strings.Contains(err.Error(), "keeps changing") {
			t.Errorf("%s, with endless changes: right: %t, %v", name, right, err)
		}
	}
}

// A summary that has met a gap must not count only what was left.
func TestStatsStartAgainAfterATrim(t *testing.T) {
	dir, length := stoppedList(t)
	f := open(t, dir)
	trimmed := false
	atEachStep(f, func() {
		if !f.reading && !trimmed { // in the log, before the list
			trimmed = true
			trim(t, dir, 3*chunk)
		}
	})
	st, err := f.Stats()
	must(t, err)
	if entries := st.Distributions[len(st.Distributions)-1].Count; entries != length-3*chunk || !trimmed {
		t.Errorf("%d entries", entries)
	}
}

func TestDamageIsStillFoundInALaterView(t *testing.T) {
	dir := t.TempDir()
	successor{cluster: 7, length: 3 * chunk}.install(t, dir)
	var found []Finding
	f, err := Open(dir, Options{Report: func(x Finding) { found = append(found, x) }})
	must(t, err)
	defer f.Close()
	f.State()
	path := filepath.Join(dir, datadir.Database)
	data, err := os.ReadFile(path)
	must(t, err)
	var stored []byte
	must(t, f.Chunks(1, func(c *Chunk) error { stored = c.data; return errEnough }))
	data[bytes.Index(data, stored)+len(stored)/2] ^= 1
	must(t, os.WriteFile(path, data, 0o600))
	touch(t, path)
	read := 0
	must(t, f.Entries(0, func(uint64, []byte) error { read++; return nil }))
	if read != 2*chunk || len(found) != 1 || f.now == f.first {
		t.Errorf("%d entries, findings %v", read, found)
	}
}

// A process that cannot be asked may append all the time. That alone must not make its store unreadable, or look damaged.
func TestAppendsEndTheViewOfASilentProcessOnlyIfSomethingLooksDamaged(t *testing.T) {
	m := newMaker(t, t.TempDir(), 0)
	defer m.close()
	f := open(t, m.dir)
	f.first.unreachable = "does not answer"
	m.vote(m.values(1))
	if !f.now.holds(false) || f.now.holds(true) {
		t.Errorf("the view has ended: %t", f.now.ended)
	}
	must(t, os.Mkdir(filepath.Join(m.dir, "before-1"), 0o700))
	f = open(t, m.dir)
	f.first.unreachable = "does not answer"
	atEachStep(f, func() { m.vote(m.values(1)) })
	if sum, err := f.Verify(t.Context(), func(Finding) {}); err != nil || sum.Notes != 1 || f.now.unreachable == "" {
		t.Errorf("a finding outside the log: %+v, %v", sum, err)
	}
	if m.checkpoint(); f.now.holds(false) {
		t.Error("the view holds after a checkpoint")
	}
}

func TestClosingAFolderReleasesItsPin(t *testing.T) {
	dir := t.TempDir()
	startNode(t, dir, nil)
	f := open(t, dir)
	must(t, f.Close())
	ensure.Soon(t, "the pin is released", func() bool { return !f.first.host.holds() })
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
	atEachStep(f, func() { touch(t, dir, datadir.Database) })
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
