package storage

import (
	"bytes"
	"errors"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"paxos/internal/core/section"
	"paxos/list"
	"paxos/protocol"
)

// Through bbolt's memory map, each page of 4 KiB would be a request to the disk. On tmpfs, which has no disk, only the content is checked.
func TestAChunkThatIsNotCachedIsNotReadPageByPage(t *testing.T) {
	s, _, err := Open(Options{Dir: t.TempDir(), Init: true, Want: Identity{Cluster: 1, Role: protocol.RoleServer, ID: 1}})
	must(t, err)
	defer s.Close(nil)
	want := bytes.Repeat([]byte("data"), 2<<20)
	must(t, s.DB.PutChunks([]Chunk{{Data: want}}))
	s.Reader.Evict()

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Rusage
	must(t, unix.Getrusage(unix.RUSAGE_THREAD, &before))
	got, err := s.Chunk(0)
	must(t, errors.Join(err, unix.Getrusage(unix.RUSAGE_THREAD, &after)))
	if faults := after.Majflt - before.Majflt; faults > 100 || !bytes.Equal(got, want) {
		t.Errorf("%d page faults for %d bytes", faults, len(got))
	}
}

func TestAChunkThatIsCutOffIsDamageAndDoesNotEndTheStore(t *testing.T) {
	s, _, err := Open(Options{Dir: t.TempDir(), Init: true, OnDamage: func(*Damage) {}, Want: Identity{Cluster: 1, Role: protocol.RoleServer, ID: 1}})
	must(t, err)
	defer s.Close(nil)
	for n, size := range []int{1, 1, 1, 2 << 20} { // the small ones leave free pages for the tree, before the long one
		must(t, s.DB.PutChunks([]Chunk{{Number: uint64(n), Data: make([]byte, size)}}))
	}
	must(t, s.DB.PutChunks([]Chunk{{Number: 4, Data: []byte{1}}}))
	must(t, os.Truncate(s.files.dbPath, 1<<20))
	_, err = s.Chunk(3)
	if damage, ok := errors.AsType[*Damage](err); !ok || damage.Structure {
		t.Errorf("%v, want damage to the chunk alone", err)
	}
	_, err = s.Chunk(0)
	must(t, err)
}

// loadedBy returns how many bytes a function has the kernel load from the disk. On tmpfs, that is 0,
// and a file system that compresses loads less than is read. There, only the reads themselves are checked.
func loadedBy(t *testing.T, read func()) int64 {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Rusage
	must(t, unix.Getrusage(unix.RUSAGE_THREAD, &before))
	read()
	must(t, unix.Getrusage(unix.RUSAGE_THREAD, &after))
	return 512 * int64(after.Inblock-before.Inblock)
}

// withLongChunks writes chunk 0 to the log and chunks 1 and 2 to the database, and empties the cache. Each takes 2 MB.
func withLongChunks(t *testing.T) *Store {
	dir := t.TempDir()
	s, _, err := Open(Options{Dir: dir, Init: true, Want: Identity{Cluster: 1, Role: protocol.RoleServer, ID: 1}})
	must(t, err)
	t.Cleanup(func() { must(t, s.Close(nil)) })
	s.DB.SetIndexing(true)
	var closed list.Closed
	var batch Batch
	for i := range protocol.Instance(64) {
		v := vote(5, i+1)
		v.Vote.Value = bytes.Repeat(protocol.AppendPayload(nil, make([]byte, 2000)), 16)
		batch.Add(v)
		closed.Entries = append(closed.Entries, protocol.Extract{Instance: i + 1, Count: 16, Block: v.Vote.Value})
	}
	must(t, s.Commit(&batch))
	inLog := s.DB.Find(closed.Entries)
	inLog.Before, inLog.After = closed.Frame()
	data := append(closed.Raw(bytes.Clone(inLog.Before)), inLog.After...)
	chunks := []Chunk{{InLog: inLog}, {Number: 1, Data: data}, {Number: 2, Data: data}}
	must(t, s.DB.Checkpoint(Checkpoint{Covers: s.Covered(), Applied: 64, Chunks: chunks}))
	s.Reader.Evict()
	return s
}

// With the kernel's read-ahead, each consumer could put megabytes into the disk's queue.
func TestAReaderOfSectionsLoadsOnlyWhatItReads(t *testing.T) {
	s := withLongChunks(t)
	_, err := s.Chunk(2) // this read has the read-ahead, and must turn it off again
	must(t, err)
	s.Reader.Evict()
	for chunk, place := range []string{"log", "database"} {
		var read int64
		loaded := loadedBy(t, func() {
			for at := (section.Place{Chunk: uint64(chunk), Ahead: 100}); at.Skip < 400; {
				found := s.Reader.ReadSections(at, func(s section.Section) bool {
					at.Skip += s.Entries
					read += int64(len(s.Block))
					return true
				})
				if !found {
					t.Fatalf("no section at %+v", at)
				}
			}
		})
		if loaded > read+100<<10 {
			t.Errorf("%d bytes were loaded from the %s for sections of %d", loaded, place, read)
		}
	}
}

func TestASectionOfAShortChunkIsNotReadAhead(t *testing.T) {
	s := withLongChunks(t)
	var chunks []Chunk
	for n := range uint64(300) {
		chunks = append(chunks, textChunk(3+n, list.Encoding{}))
	}
	must(t, s.DB.PutChunks(chunks))
	s.Reader.Evict()
	found := false
	loaded := loadedBy(t, func() {
		found = s.Reader.ReadSections(section.Place{Chunk: 50}, func(section.Section) bool { return false })
	})
	if !found || loaded > 200<<10 {
		t.Errorf("found: %t; %d bytes were loaded for a chunk of %d", found, loaded, len(chunks[0].Data))
	}
}
