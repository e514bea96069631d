package repair

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/core/section"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/internal/lab/testutil/ensure"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/storage/kv"
	"paxos/vfs"
)

const chunks = 4

// testStore has an image, and chunks that take a step each.
type testStore struct {
	*storage.Store
	db    *kv.Memory
	now   time.Time
	found []storage.Part
	full  bool
}

func newStore(t *testing.T) *testStore {
	s := &testStore{db: kv.NewMemory(), now: time.Unix(1000, 0).UTC()}
	var err error
	s.Store, _, err = storage.Open(storage.Options{
		Dir: "/s", Init: true, FS: vfs.NewMem(1), OpenDB: s.db.Open, Want: storage.Identity{Cluster: 1, Role: protocol.RoleLearner, ID: 1},
		OnDamage: func(d *storage.Damage) { s.found = append(s.found, d.Part) },
	})
	ensure.NoError(t, err)
	c := storage.Checkpoint{Covers: s.Covered(), Applied: 1, Head: []byte("head"), ChunkCount: chunks}
	for n := range uint64(chunks) {
		c.Chunks = append(c.Chunks, storage.Chunk{Number: n, Data: make([]byte, stepBytes)})
	}
	ensure.NoError(t, s.DB.Checkpoint(c))
	image, err := s.DB.BeginImage()
	ensure.NoError(t, err)
	ensure.NoError(t, image.Put(storage.Piece{Data: []byte("piece"), Bytes: 5}))
	ensure.NoError(t, image.Finish(1))
	return s
}

func (s *testStore) damage(b kv.Bucket, key []byte) {
	s.db.Damage("/s/"+datadir.Database, b, key, func(value []byte) []byte { value[0] ^= 1; return value })
}

// scrubber returns a scrubber for which each step takes the given time.
func (s *testStore) scrubber(step time.Duration) *Scrubber {
	now := func() time.Time { s.now = s.now.Add(step); return s.now }
	return NewScrubber(ScrubConfig{Store: s.Store, Log: hclog.NewNullLogger(), Now: now, Repairs: func() uint64 { return 0 }, HasSpace: func() bool { return !s.full }})
}

func step(t *testing.T, s *Scrubber) time.Duration {
	rest, err := s.Step()
	ensure.NoError(t, err)
	return rest
}

func finish(t *testing.T, s *Scrubber) {
	for step(t, s); s.Running(); {
		step(t, s)
	}
}

func TestAPassReadsEveryPart(t *testing.T) {
	s := newStore(t)
	s.damage(format.BucketMeta, []byte(format.KeyIdentity))
	s.damage(format.BucketImages, format.PieceKey(1, 0))
	want := []storage.Part{{Kind: storage.PartCheckpoint}, {Kind: storage.PartImage, Number: 1}}
	for n := range uint64(chunks) {
		s.damage(format.BucketChunks, format.NumberKey(n))
		want = append(want, storage.Part{Kind: storage.PartChunk, Number: n})
	}
	finish(t, s.scrubber(0))
	if ended, _ := s.scrubber(0).Progress(); !slices.Equal(s.found, want) || !ended.Equal(s.now) {
		t.Errorf("found %v, ended at %v", s.found, ended)
	}
}

func TestAPassContinuesAfterARestart(t *testing.T) {
	s := newStore(t)
	first := s.scrubber(saveEvery)
	step(t, first)
	step(t, first)
	s.damage(format.BucketChunks, format.NumberKey(1))
	s.damage(format.BucketChunks, format.NumberKey(2))
	finish(t, s.scrubber(0))
	if want := []storage.Part{{Kind: storage.PartChunk, Number: 2}}; !slices.Equal(s.found, want) {
		t.Errorf("found %v, want only %v", s.found, want)
	}
}

func TestTheRestFollowsTheBytesAndTheTimeOfAStep(t *testing.T) {
	for took, least := range map[time.Duration]time.Duration{0: time.Second / 16, 10 * time.Millisecond: 500 * time.Millisecond, time.Hour: longestRest} {
		if rest := step(t, newStore(t).scrubber(took)); rest < least || rest > 2*least {
			t.Errorf("after a step of %v: a rest of %v, want about %v", took, rest, least)
		}
	}
}

// evictions is a file system that counts the evictions of the database.
type evictions struct {
	vfs.FS
	count int
}

func (e *evictions) Evict(path string) {
	if path == "/s/"+datadir.Database {
		e.count++
	}
}

// newReadStore returns a store whose chunk 0 can be read in sections, and whose next chunks each make an eviction due.
func newReadStore(t *testing.T, chunks uint64) (s *testStore, files *evictions, read func()) {
	files = &evictions{FS: vfs.NewMem(1)}
	store, _, err := storage.Open(storage.Options{
		Dir: "/s", Init: true, FS: files, OpenDB: kv.NewMemory().Open, Want: storage.Identity{Cluster: 1, Role: protocol.RoleServer, ID: 1},
	})
	ensure.NoError(t, err)
	store.DB.SetIndexing(true)
	c := storage.Checkpoint{Covers: store.Covered(), Applied: 1, Head: []byte("head"), ChunkCount: 1 + chunks}
	c.Chunks = []storage.Chunk{{Data: list.EncodeChunk(nil, make([]byte, protocol.ChunkEntries))}}
	for n := range chunks {
		c.Chunks = append(c.Chunks, storage.Chunk{Number: 1 + n, Data: make([]byte, evictBytes)})
	}
	ensure.NoError(t, store.DB.Checkpoint(c))
	return &testStore{Store: store, now: time.Unix(1000, 0)}, files, func() {
		if !store.Reader.ReadSections(section.Place{}, func(section.Section) bool { return false }) {
			t.Fatal("the chunk has no sections")
		}
	}
}

func TestReadersKeepTheKernelsCache(t *testing.T) {
	for reads, want := range map[bool]int{false: 3, true: 1} { // a pass always begins with an eviction
		s, files, read := newReadStore(t, 0)
		maybeRead := func() {
			if reads {
				read()
			}
		}
		ensure.NoError(t, s.DB.PutChunks([]storage.Chunk{{Number: 1, Data: make([]byte, 32<<20)}}))
		maybeRead()
		s.Reader.EvictDatabase()
		maybeRead()
		finish(t, s.scrubber(0))
		if files.count != want {
			t.Errorf("with reads %v: %d evictions, want %d", reads, files.count, want)
		}
	}
}

func TestReadersThatPauseKeepTheKernelsCacheForAWhile(t *testing.T) {
	s, files, read := newReadStore(t, 3)
	read()
	scrubber := s.scrubber(0)
	step(t, scrubber)
	begun := files.count
	s.now = s.now.Add(readersGoneAfter - time.Second)
	if step(t, scrubber); files.count != begun {
		t.Error("the store was evicted in a pause of its readers")
	}
	s.now = s.now.Add(time.Second)
	if step(t, scrubber); files.count == begun {
		t.Error("the store stays in the cache although its readers are gone")
	}
}

func TestAPassMakesMissingIndexesUnlessTheDiskIsFull(t *testing.T) {
	s := newStore(t)
	ensure.NoError(t, s.DB.ReplaceChunk(storage.Chunk{Number: 1, Data: list.EncodeChunk(nil, make([]byte, protocol.ChunkEntries))}))
	s.DB.SetIndexing(true)
	for _, s.full = range []bool{true, false} {
		finish(t, s.scrubber(0))
		if indexed := s.Reader.ReadSections(section.Place{Chunk: 1}, func(section.Section) bool { return false }); indexed == s.full {
			t.Errorf("full %v: indexed %v", s.full, indexed)
		}
	}
}
