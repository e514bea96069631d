package storage

import (
	"bytes"
	"errors"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"paxos/protocol"
)

// Through bbolt's memory map, each page of 4 KiB would be a request to the disk. On tmpfs, which has no disk, only the content is checked.
func TestAChunkThatIsNotCachedIsNotReadPageByPage(t *testing.T) {
	s, _, err := Open(Options{Dir: t.TempDir(), Init: true, Want: Identity{Cluster: 1, Role: protocol.RoleServer, ID: 1}})
	must(t, err)
	defer s.Close(nil)
	want := bytes.Repeat([]byte("data"), 2<<20)
	must(t, s.PutChunks([]Chunk{{Data: want}}))
	s.Evict()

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
		must(t, s.PutChunks([]Chunk{{Number: uint64(n), Data: make([]byte, size)}}))
	}
	must(t, s.PutChunks([]Chunk{{Number: 4, Data: []byte{1}}}))
	must(t, os.Truncate(s.dbPath, 1<<20))
	_, err = s.Chunk(3)
	if damage, ok := errors.AsType[*Damage](err); !ok || damage.Structure {
		t.Errorf("%v, want damage to the chunk alone", err)
	}
	_, err = s.Chunk(0)
	must(t, err)
}
