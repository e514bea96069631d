package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	boltstore "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/replica"
)

func main() {
	replica.Main(map[string]replica.Open{"raft-wal": openWAL, "raft-boltdb": openBolt})
}

// raftStore stores the log and the votes of hashicorp/raft.
type raftStore interface {
	raft.LogStore
	raft.StableStore
	io.Closer
}

// raftNode is one replica of hashicorp/raft.
type raftNode struct {
	raft      *raft.Raft
	transport *raft.NetworkTransport
	store     raftStore
}

func openWAL(_ context.Context, s replica.Spec) (replica.Driver, error) {
	dir := filepath.Join(s.Dir, "wal")
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	store, err := wal.Open(dir, wal.WithLogger(raftLog()))
	if err != nil {
		return nil, err
	}
	return openRaft(s, store)
}

func openBolt(_ context.Context, s replica.Spec) (replica.Driver, error) {
	store, err := boltstore.New(boltstore.Options{Path: filepath.Join(s.Dir, "raft.db"), NoSync: false})
	if err != nil {
		return nil, err
	}
	return openRaft(s, store)
}

func raftLog() hclog.Logger { return hclog.New(&hclog.LoggerOptions{Level: hclog.Warn}) }

// raftConfig returns DefaultConfig with the changes
// that its documentation recommends for throughput.
func raftConfig(id int) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(fmt.Sprint(id))
	c.Logger = raftLog()
	c.MaxAppendEntries = 1024 // entries per message and per synced batch; the default is 64
	c.BatchApplyCh = true     // buffers as many commands for batching; the default is none
	// The log is truncated while the load runs, as in the other libraries. By default, that is considered every 2 minutes.
	c.SnapshotInterval, c.SnapshotThreshold = time.Second, 100_000
	return c
}

func openRaft(s replica.Spec, store raftStore) (*raftNode, error) {
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(s.Dir, 2, raftLog())
	if err != nil {
		return nil, err
	}
	transport, err := raft.NewTCPTransportWithLogger(s.Addresses[s.ID-1], nil, 3, 10*time.Second, raftLog())
	if err != nil {
		return nil, err
	}
	cached, err := raft.NewLogCache(4096, store) // serves followers without reading the log
	if err != nil {
		return nil, err
	}
	r, err := raft.NewRaft(raftConfig(s.ID), nullMachine{}, cached, store, snapshots, transport)
	if err != nil {
		return nil, err
	}
	n := &raftNode{r, transport, store}
	if s.ID > 1 {
		return n, nil
	}
	return n, n.bootstrap(s.Addresses)
}

// bootstrap configures the members at the first replica, which replicates them to the others.
func (n *raftNode) bootstrap(addresses []string) error {
	var all raft.Configuration
	for i, address := range addresses {
		all.Servers = append(all.Servers, raft.Server{ID: raft.ServerID(fmt.Sprint(i + 1)), Address: raft.ServerAddress(address)})
	}
	return n.raft.BootstrapCluster(all).Error()
}

func (n *raftNode) Ready(context.Context) bool { return n.raft.State() == raft.Leader }

func (n *raftNode) Run(ctx context.Context, p load.Phase) (load.Result, error) {
	return load.RunAhead(ctx, p, load.Async[raft.ApplyFuture]{
		// No timeout per command: each would cost a timer.
		Begin: func(payload []byte) (raft.ApplyFuture, error) { return n.raft.Apply(payload, 0), nil },
		Wait:  func(_ context.Context, f raft.ApplyFuture) error { return f.Error() },
	})
}

func (n *raftNode) Close() error {
	err := n.raft.Shutdown().Error()
	n.transport.Close()
	return errors.Join(err, n.store.Close())
}

// nullMachine is a state machine without state, which is an advantage over a list.
type nullMachine struct{}

func (nullMachine) Apply(*raft.Log) any { return nil }

func (nullMachine) ApplyBatch(all []*raft.Log) []any { return make([]any, len(all)) }

func (nullMachine) Snapshot() (raft.FSMSnapshot, error) { return nullMachine{}, nil }

func (nullMachine) Restore(r io.ReadCloser) error { return r.Close() }

func (nullMachine) Persist(sink raft.SnapshotSink) error { return sink.Close() }

func (nullMachine) Release() {}
