package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"paxos/internal/base/crc"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/compat"
	"paxos/protocol"
)

// onDisk returns a world with real files.
func onDisk(t testing.TB, dir string) *world {
	t.Helper()
	w := &world{real: dir, segmentBytes: 64 << 10}
	w.reference.chunks = map[uint64][]byte{}
	_, err := w.open(true)
	must(t, err)
	return w
}

// copyOf returns a world for a copied directory, with the same reference model.
func (w *world) copyOf(dir string) *world {
	c := &world{real: dir, segmentBytes: w.segmentBytes, reference: w.reference}
	return c
}

func copyFolder(t *testing.T, from, to string) {
	t.Helper()
	must(t, os.RemoveAll(to))
	must(t, filepath.WalkDir(from, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		target := filepath.Join(to, path[len(from):])
		if e.IsDir() {
			return os.MkdirAll(target, 0o755)
		}
		return copyFile(path, target)
	}))
}

// copyFile copies a file and preserves the hole at its end.
func copyFile(from, to string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.WriteFile(to, bytes.TrimRight(data, "\x00"), 0o600); err != nil {
		return err
	}
	return os.Truncate(to, int64(len(data)))
}

// image returns the contents of the database without the hole at its end.
func image(t *testing.T, dir string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, datadir.Database))
	must(t, err)
	for page := make([]byte, 4096); bytes.HasSuffix(data, page); { // much faster than TrimRight alone
		data = data[:len(data)-len(page)]
	}
	return bytes.TrimRight(data, "\x00")
}

func plantImage(t *testing.T, dir string, data []byte, size int) {
	t.Helper()
	path := filepath.Join(dir, datadir.Database)
	must(t, os.Remove(path))
	must(t, os.WriteFile(path, data, 0o600))
	must(t, os.Truncate(path, int64(size)))
}

func TestKillCopiesOfARunReopen(t *testing.T) {
	top := t.TempDir()
	w, copied := onDisk(t, filepath.Join(top, "store")), filepath.Join(top, "copy")
	rng := rand.New(rand.NewPCG(1, 1))
	for n := range uint64(12) {
		at := protocol.Instance(10 * n)
		must(t, w.commit(anyRecord(rng, at+1), vote(5, at+9)))
		if n%3 == 2 {
			must(t, w.save(w.freeze(at), n, 100+n))
		}
		copyFolder(t, w.real, copied)
		c := w.copyOf(copied)
		r, err := c.open(false)
		must(t, err)
		must(t, c.matchReference(r))
		must(t, c.close(nil))
	}
	must(t, w.close(nil))
}

// After a crash during a commit of bbolt, any data pages may be missing.
// The meta page is written, possibly in part, only after all of them.
func TestACrashWithinACheckpointLeavesTheOldOneOrTheNew(t *testing.T) {
	top := t.TempDir()
	w, copied := onDisk(t, filepath.Join(top, "store")), filepath.Join(top, "copy")
	rng := rand.New(rand.NewPCG(2, 2))
	for n := range uint64(10) {
		at := protocol.Instance(10 * n)
		must(t, w.commit(anyRecord(rng, at+1), vote(5, at+9)))
		copyFolder(t, w.real, copied)
		before, c := image(t, w.real), w.freeze(at)
		c.Chunks = chunksOf([]uint64{n, 100 + n, 200 + n})
		old := w.copyOf(copied)
		old.reference.may(c)
		must(t, w.store.DB.Checkpoint(c))
		after := image(t, w.real)
		info, err := os.Stat(filepath.Join(w.real, datadir.Database))
		must(t, err)
		plantImage(t, copied, halfCommitted(rng, before, after), int(info.Size()))
		r, err := old.open(false)
		must(t, err)
		must(t, old.matchReference(r))
		must(t, old.close(nil))
		w.saved(c)
	}
	must(t, w.close(nil))
}

func halfCommitted(rng *rand.Rand, before, after []byte) []byte {
	const page, sector = 4096, 512
	size := max(len(before), len(after))
	image := append(bytes.Clone(before), make([]byte, size-len(before))...)
	after = append(bytes.Clone(after), make([]byte, size-len(after))...)
	all := rng.IntN(2) == 0
	for at := 2 * page; at < size; at += sector {
		if end := min(at+sector, size); all || rng.IntN(2) == 0 {
			copy(image[at:end], after[at:end])
		}
	}
	if all {
		copy(image[:2*page], after[:rng.IntN(2*page+1)])
	}
	return image
}

func TestDamageOfTheDatabaseFileIsNoticedAndNamed(t *testing.T) {
	top := t.TempDir()
	w, copied := onDisk(t, filepath.Join(top, "store")), filepath.Join(top, "copy")
	for n := range uint64(6) {
		must(t, w.commit(vote(5, protocol.Instance(10*n+9))))
		c := w.freeze(0)
		c.ChunkCount = 10*n + 10 // the head needs all chunks: a store cannot know that another one is missing
		var chunks []uint64
		for number := 10 * n; number < c.ChunkCount; number++ {
			chunks = append(chunks, number)
		}
		must(t, w.save(c, chunks...))
	}
	must(t, w.close(nil))
	good := image(t, w.real)
	copyFolder(t, w.real, copied)
	rng := rand.New(rand.NewPCG(3, 3))
	noticed := 0
	for range 200 {
		data := bytes.Clone(good)
		data[metaPages+rng.IntN(len(data)-metaPages)] ^= 1 << rng.IntN(8)
		plantImage(t, copied, data, 16<<20)
		c := w.copyOf(copied)
		r, err := c.open(false)
		if err == nil {
			err = c.matchReference(r)
			_ = c.store.Close(nil)
		}
		if err == nil {
			continue // a free page or unused space
		}
		noticed++
		if !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), filepath.Join(copied, datadir.Database)) {
			t.Fatalf("the error does not name the damaged file: %v", err)
		}
	}
	if noticed < 15 {
		t.Errorf("only %d of 200 were detected", noticed)
	}
}

// In this store of release ce0071a, the database has votes that are no longer in the
// log. They must survive the next checkpoint, which writes no votes to the database.
func TestTheVotesOfFormat1OutliveTheNextCheckpoint(t *testing.T) {
	dir := compat.Unpack(t, "votes")
	want, err := os.ReadFile(filepath.Join(dir, "votes"))
	must(t, err)
	o := Options{Dir: filepath.Join(dir, "server-2"), SegmentBytes: 8 << 10, Want: Identity{Cluster: 7, Role: protocol.RoleServer, ID: 2}}
	for n := range 3 {
		s, r, err := Open(o)
		must(t, err)
		var got strings.Builder
		for _, v := range r.Votes {
			fmt.Fprintf(&got, "%s %s %08x\n", v.Instance, v.Ballot, crc32.Checksum(v.Value, crc.Table))
		}
		if got.String() != string(want) {
			t.Errorf("opened %d times before: the votes are\n%swant\n%s", n, got.String(), want)
		}
		for range 2 { // drops the old segments of the log
			must(t, s.DB.Checkpoint(Checkpoint{
				Covers: s.Covered(), Promised: r.Promised, Round: r.Round, Pins: r.Pins,
				Applied: r.Applied, Head: r.Head, ChunkCount: s.DB.last.ChunkCount,
			}))
			var b Batch
			for range 200 {
				b.Add(&protocol.Round{Round: r.Round})
			}
			must(t, s.Commit(&b))
		}
		must(t, s.Close(nil))
	}
}

// metaPages is the size of bbolt's two meta pages. Each has a
// checksum. If the newer one is damaged, bbolt uses the other.
const metaPages = 2 * 4096

func TestWithoutTheNewestMetaPageTheCheckpointBeforeAndTheLogSayEverything(t *testing.T) {
	w := onDisk(t, t.TempDir())
	must(t, w.commit(vote(1, 1), vote(1, 5), vote(1, 9), binding(1)))
	must(t, w.save(w.freeze(4), 0))
	before := w.reference.checkpoint
	must(t, w.commit(vote(2, 6), &protocol.Round{Round: 4}))
	must(t, w.save(w.freeze(8), 1))
	must(t, w.close(nil))
	undoTransaction(t, w.real)
	w.reference.checkpoint = before
	delete(w.reference.chunks, 1)
	r, err := w.open(false)
	must(t, err)
	must(t, w.matchReference(r))
	must(t, w.close(nil))
}

func TestASecondProcessLearnsThatTheStoreIsInUse(t *testing.T) {
	w := onDisk(t, t.TempDir())
	if _, _, err := Open(w.options(true)); !errors.Is(err, ErrLocked) {
		t.Errorf("second: %v", err)
	}
	must(t, w.close(nil))
}

func BenchmarkCommit(b *testing.B) {
	for name, value := range map[string]int{"vote of 100 B": 100, "vote of 8 KiB": 8 << 10} {
		b.Run(name, func(b *testing.B) { benchmarkCommit(b, value) })
	}
}

func benchmarkCommit(b *testing.B, value int) {
	s, _, err := Open(Options{Dir: b.TempDir(), Want: testIdentity, Init: true})
	must(b, err)
	rec := &protocol.Voted{Vote: protocol.Vote{Ballot: ballot(1), Value: make([]byte, value)}}
	var batch Batch
	dropped := s.Covered()
	b.SetBytes(int64(value))
	b.ReportAllocs()
	for b.Loop() {
		rec.Vote.Instance++
		batch.Add(rec)
		must(b, s.Commit(&batch))
		batch.Reset()
		if at := s.Covered(); at.Segment != dropped.Segment { // as checkpoints do
			must(b, s.log.DropBefore(at))
			must(b, s.log.Prepare())
			dropped = at
		}
	}
	must(b, s.Close(nil))
}

func BenchmarkCheckpointOf4MiB(b *testing.B) {
	s, _, err := Open(Options{Dir: b.TempDir(), Want: testIdentity, Init: true})
	must(b, err)
	c := Checkpoint{Head: make([]byte, 64<<10), Promised: ballot(1)}
	for range 64 {
		c.Chunks = append(c.Chunks, Chunk{Data: make([]byte, 64<<10)})
	}
	b.SetBytes(4 << 20)
	b.ReportAllocs()
	for b.Loop() {
		c.Applied++
		c.Covers = s.Covered()
		for i := range c.Chunks {
			c.Chunks[i].Number = uint64(c.Applied)*64 + uint64(i)
		}
		must(b, s.DB.Checkpoint(c))
	}
	must(b, s.Close(nil))
}

func BenchmarkRestoreOf10000Votes(b *testing.B) {
	dir := b.TempDir()
	s, _, err := Open(Options{Dir: dir, Want: testIdentity, Init: true})
	must(b, err)
	var batch Batch
	for i := range protocol.Instance(10_000) {
		batch.Add(vote(1, i+1))
	}
	must(b, s.Commit(&batch))
	must(b, s.Close(nil))
	b.ReportAllocs()
	for b.Loop() {
		s, r, err := Open(Options{Dir: dir, Want: testIdentity})
		must(b, err)
		if len(r.Votes) != 10_000 {
			b.Fatal(len(r.Votes))
		}
		must(b, s.Close(nil))
	}
}

// If the path is a file, for example a backup, the error must name that mistake.
func TestAFileIsNoFolder(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte("backup"), 0o600))
	_, _, err := Open(Options{Dir: path, Want: Identity{Cluster: 7, Role: protocol.RoleServer, ID: 2}})
	_, noIdentity := ReadIdentity(path)
	for _, err := range []error{err, noIdentity} {
		if !errors.Is(err, ErrNotFormatted) || !strings.Contains(err.Error(), "it is a file, not a folder") {
			t.Error(err)
		}
	}
}

// From its fork to its exec, a child process shares the locks of all open files.
func TestAStoreOpensAgainAtOnceWhileProcessesAreStarted(t *testing.T) {
	w := onDisk(t, t.TempDir())
	ctx, stop := context.WithCancel(t.Context())
	var starting sync.WaitGroup
	defer starting.Wait()
	defer stop()
	for range 3 {
		starting.Go(func() {
			for ctx.Err() == nil {
				_ = exec.Command("true").Run() // only the fork matters
			}
		})
	}
	for range 100 {
		must(t, w.store.Close(nil))
		_, err := w.open(false)
		must(t, err)
	}
	must(t, w.store.Close(nil))
}
