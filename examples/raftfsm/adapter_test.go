package raftfsm

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"paxos/engine"
	"paxos/enginetest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// words is an FSM that counts words. Like many, it ignores indexes that it has seen.
type words struct {
	Counts map[string]int
	Last   uint64
}

func newWords() *words { return &words{Counts: map[string]int{}} }

func (w *words) Apply(l *raft.Log) any {
	if l.Index > w.Last {
		w.Last = l.Index
		w.Counts[string(l.Data)]++
	}
	return w.Counts[string(l.Data)]
}

func (w *words) Snapshot() (raft.FSMSnapshot, error) {
	return &words{Counts: maps.Clone(w.Counts), Last: w.Last}, nil
}

func (w *words) Persist(to raft.SnapshotSink) error {
	if err := json.NewEncoder(to).Encode(w); err != nil {
		return to.Cancel() // and no error, as some do
	}
	return to.Close()
}

func (w *words) Release() {}

func (w *words) Restore(from io.ReadCloser) error {
	defer from.Close()
	*w = *newWords()
	return json.NewDecoder(from).Decode(w)
}

func TestTheAdapterInSimulatedClusters(t *testing.T) {
	enginetest.Run(t, enginetest.Machine{
		New:     func() engine.Machine { return Machine{FSM: newWords()} },
		Command: func(r *rand.Rand) []byte { return fmt.Append(nil, r.IntN(9)) },
	})
}

func TestACancelledSnapshotIsAnError(t *testing.T) {
	_, closed := io.Pipe()
	must(t, closed.Close())
	if (Machine{FSM: newWords()}).Snapshot(closed) == nil {
		t.Error("no error")
	}
}

// oldSnapshots returns the snapshots of a hashicorp/raft node that has counted a word 2,000 times.
func oldSnapshots(t *testing.T) raft.SnapshotStore {
	config := raft.DefaultConfig()
	config.LocalID, config.Logger = "old", hclog.NewNullLogger()
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = 50*time.Millisecond, 50*time.Millisecond, 50*time.Millisecond
	logs, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	address, network := raft.NewInmemTransport("")
	old, err := raft.NewRaft(config, newWords(), logs, logs, snapshots, network)
	must(t, err)
	must(t, old.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "old", Address: address}}}).Error())
	<-old.LeaderCh()
	for range 2000 {
		must(t, old.Apply([]byte("word"), 0).Error())
	}
	must(t, old.Snapshot().Error())
	must(t, old.Shutdown().Error())
	return snapshots
}

func TestTheDataOfARaftClusterIsCarriedOver(t *testing.T) {
	snapshots, ctx := oldSnapshots(t), t.Context()
	fsm, dir, self := newWords(), t.TempDir(), "127.0.0.1:0"

	list, err := snapshots.List() // the newest is first
	must(t, err)
	meta, state, err := snapshots.Open(list[0].ID)
	must(t, err)
	must(t, fsm.Restore(state))
	first, err := engine.Start(ctx, engine.Options{
		Dir: dir, Self: self, Init: true, Preloaded: true, Machine: Machine{FSM: fsm, Base: meta.Index},
	})
	must(t, err)
	defer first.Stop()

	second, err := engine.Start(ctx, engine.Options{
		Dir: t.TempDir(), Self: self, Peers: []string{first.Address()}, JoinLater: true, Machine: Machine{FSM: newWords(), Base: meta.Index},
	})
	must(t, err)
	defer second.Stop()
	must(t, first.AddMember(ctx, second.Address()))
	if count, err := second.Propose(ctx, []byte("word")); err != nil || count != 2001 {
		t.Errorf("the new node counts %v, %v; want 2001", count, err)
	}
}
