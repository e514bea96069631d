package meter

import (
	"testing"

	"paxos/internal/testutil/ensure"
	"paxos/protocol"
	"paxos/storage"
	"paxos/storage/kv"
	"paxos/vfs"
)

// A direct write waits for the disk before the sync does.
func TestTheTimeOfACommitIncludesItsWrite(t *testing.T) {
	files := vfs.NewFaulty(vfs.NewMem(1), vfs.Fault{})
	store, _, err := storage.Open(storage.Options{
		Dir: "/store", Init: true, FS: files, OpenDB: kv.NewMemory().Open, Want: storage.Identity{Cluster: 1, Role: protocol.RoleAcceptor, ID: 1},
	})
	ensure.NoError(t, err)
	defer store.Close(nil)
	m := New(func() protocol.Time { return protocol.Time(files.Count(vfs.OpWrite)) }, false) // only writes take time
	var b storage.Batch
	b.Add(&protocol.Round{Round: 1})
	ensure.NoError(t, m.Commit(store, &b))
	if got := m.Syncs.Counts(); got.Count != 1 || got.Sum == 0 {
		t.Errorf("%d commits in %d ns", got.Count, got.Sum)
	}
}
