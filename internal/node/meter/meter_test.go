package meter

import (
	"strings"
	"testing"

	"paxos/internal/lab/testutil/ensure"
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

func TestAChangeOfTheLeaderCountsAtMostOnceInAnyOrder(t *testing.T) {
	old, next := protocol.Ballot{Round: 1, Proposer: 1}, protocol.Ballot{Round: 2, Proposer: 2}
	for events, want := range map[string]uint64{
		"old announced next":          0,
		"old next announced":          0,
		"old next old next announced": 0,
		"old requested next":          1,
		"old next old next":           1,
		"old announced sick next":     1,
		"old sick next sick":          1,
		"old next third":              2,
	} {
		m := New(nil, false)
		for event := range strings.FieldsSeq(events) {
			map[string]func(){
				"old":       func() { m.Heartbeat(1, old) },
				"next":      func() { m.Heartbeat(1, next) },
				"sick":      func() { m.LeaderFailed(old) },
				"third":     func() { m.Heartbeat(1, protocol.Ballot{Round: 3, Proposer: 3}) },
				"announced": func() { m.Transfer(1, &protocol.TransferLeadership{Ballot: old}) },
				"requested": func() { m.Transfer(2, &protocol.TransferLeadership{Ballot: old}) },
			}[event]()
		}
		if m.Heartbeat(10*second, m.Leader); m.LeaderFailures != want {
			t.Errorf("%s: %d failures, want %d", events, m.LeaderFailures, want)
		}
	}
}
