package storage

import (
	"bytes"
	"errors"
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
