package node

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/node/groupcommit"
	"paxos/internal/node/machine"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/storage/kv"
	"paxos/vfs"
)

// evicting is a file system that records its evictions.
type evicting struct {
	vfs.FS
	paths []string
}

func (e *evicting) Evict(path string) { e.paths = append(e.paths, path) }

func plenty() int64 { return 1 << 30 }

func TestCheckpointsOnAFullDiskKeepOnlyTwoHeads(t *testing.T) {
	needs.Linux(t, "only Linux punches holes")
	const headBytes = 2 << 20
	store, _, err := storage.Open(storage.Options{Dir: t.TempDir(), Init: true, Want: storage.Identity{Cluster: 1, Role: protocol.RoleLearner, ID: 1}})
	must(t, err)
	defer store.Close(nil)
	w := newWorker(workerConfig{store: store, optional: func() int64 { return -1 }, disk: groupcommit.New(groupcommit.Config{Store: store})})
	for n := range 5 {
		head := bytes.Repeat([]byte{1}, headBytes+n<<16) // too long for the pages of an earlier one
		_, err = w.do(job{frozen: &machine.Frozen{Checkpoint: storage.Checkpoint{Covers: store.Covered(), Head: head}}})
		must(t, err)
		if size := store.Stats().DatabaseBytes; size >= 3*headBytes {
			t.Fatalf("after %d checkpoints, the database takes %d bytes", n+1, size)
		}
	}
}

func TestOnlyAHurriedWorkerCompressesQuicklyAndEvictsTheDatabase(t *testing.T) {
	var raw []byte // random letters, which only entropy coding shortens
	rng, payload := rand.New(rand.NewPCG(1, 2)), make([]byte, 64)
	for range protocol.ChunkEntries {
		for i := range payload {
			payload[i] = 'a' + byte(rng.IntN(26))
		}
		raw = protocol.AppendPayload(raw, payload)
	}
	for _, hurried := range []bool{false, true} {
		files := &evicting{FS: vfs.NewMem(1)}
		store, _, err := storage.Open(storage.Options{
			Dir: "/d", Init: true, FS: files, OpenDB: kv.NewMemory().Open, SegmentBytes: 4096,
			Want: storage.Identity{Cluster: 1, Role: protocol.RoleLearner, ID: 1},
		})
		must(t, err)
		must(t, store.DB.PutChunks([]storage.Chunk{{Number: 9, Data: make([]byte, 32<<20)}}))
		w := newWorker(workerConfig{store: store, optional: plenty, encoding: list.Encoding{Whole: true}, disk: groupcommit.New(groupcommit.Config{Store: store})})
		for range 2 { // the database does not grow in between
			_, err = w.do(job{frozen: &machine.Frozen{Checkpoint: storage.Checkpoint{Covers: store.Covered()}}, hurried: hurried})
			must(t, err)
		}
		want, evicted := list.Encoding{Whole: true}.Append(nil, raw), []string(nil) // a learner has no sections
		if hurried {
			want, evicted = list.EncodeBriefChunk(nil, raw), []string{"/d/" + datadir.Database}
		}
		if got := w.encode(nil, raw); !bytes.Equal(got, want) || !slices.Equal(files.paths, evicted) {
			t.Errorf("hurried %t: a chunk of %d bytes, evicted %q; want %d bytes and %q", hurried, len(got), files.paths, len(want), evicted)
		}
	}
}

func TestACheckpointWaitsForALateVoteInsteadOfCopyingItsChunk(t *testing.T) {
	synctest.Test(t, checkpointWaitsForALateVote)
}

func checkpointWaitsForALateVote(t *testing.T) {
	store, _, err := storage.Open(storage.Options{
		Dir: "/d", Init: true, FS: vfs.NewMem(1), OpenDB: kv.NewMemory().Open, SegmentBytes: 16 << 10,
		Want: storage.Identity{Cluster: 1, Role: protocol.RoleAcceptor, ID: 1},
	})
	must(t, err)
	disk := groupcommit.New(groupcommit.Config{Store: store, Commit: (*storage.Store).Commit, Release: func([]protocol.Send) {}, Yield: func() {}})
	w := newWorker(workerConfig{store: store, optional: plenty, disk: disk})
	w.lateVotes = lateVotes
	defer w.disk.Close()

	block := make([]byte, protocol.ChunkEntries) // empty entries
	vote := protocol.Vote{Ballot: protocol.Ballot{Round: 1, Proposer: 1}, Instance: 1, Value: block}
	w.disk.Add([]protocol.Record{&protocol.Promised{Ballot: vote.Ballot}, &protocol.Voted{Vote: vote}}, protocol.Held{})
	f := &machine.Frozen{
		Checkpoint: storage.Checkpoint{Covers: store.Covered(), Applied: 1, ChunkCount: 1},
		Closed:     []list.Closed{{Entries: []protocol.Extract{{Instance: 1, Count: protocol.ChunkEntries, Block: block}}}},
	}
	time.AfterFunc(500*time.Millisecond, w.disk.Run) // 5 MiB on a cheap disk
	_, err = w.do(job{frozen: f})
	must(t, err)
	if copied := store.Stats().SavedBytes; copied != 0 {
		t.Errorf("%d bytes were copied to the database", copied)
	}
}

func TestATransferHurriesOnlyIfItIsFastAndHasAmpleSpace(t *testing.T) {
	batch := []storage.Chunk{{Data: make([]byte, 1<<20)}}
	for _, c := range []struct {
		spare int64
		took  time.Duration
		want  bool
	}{{ampleSpace, time.Millisecond, true}, {ampleSpace, time.Second, false}, {ampleSpace - 1, time.Millisecond, false}} {
		in := intake{spare: c.spare}
		began := protocol.Time(0).Add(time.Hour)
		if in.hurries(began, batch) || in.hurries(began.Add(c.took), batch) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
