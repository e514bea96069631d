package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	dragonboat "github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/plugin/tan"
	sm "github.com/lni/dragonboat/v4/statemachine"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/replica"
)

func main() {
	replica.Main(map[string]replica.Open{"dragonboat": openDefault, "dragonboat-tan": openTan})
}

const shard = 1

// dragonboatNode is one replica of dragonboat.
type dragonboatNode struct {
	host    *dragonboat.NodeHost
	session *client.Session
	id      uint64
}

func openDefault(_ context.Context, s replica.Spec) (replica.Driver, error) {
	return openBoat(s, config.ExpertConfig{})
}

func openTan(_ context.Context, s replica.Spec) (replica.Driver, error) {
	return openBoat(s, config.ExpertConfig{LogDBFactory: tan.Factory})
}

func openBoat(s replica.Spec, expert config.ExpertConfig) (*dragonboatNode, error) {
	for _, name := range []string{"dragonboat", "raft", "rsm", "transport", "grpc", "logdb", "config", "pebblekv", "tan", "util", "raftpb", "order", "tests", "settings", "registry"} {
		logger.GetLogger(name).SetLevel(logger.WARNING)
	}
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: filepath.Join(s.Dir, "host"), RaftAddress: s.Addresses[s.ID-1],
		RTTMillisecond: 50, // unit of the times below; the default is 200
		Expert:         expert,
	})
	if err != nil {
		return nil, err
	}
	members := make(map[uint64]dragonboat.Target)
	for i, address := range s.Addresses {
		members[uint64(i+1)] = address
	}
	err = host.StartReplica(members, false, func(uint64, uint64) sm.IStateMachine { return nullMachine{} }, config.Config{
		ReplicaID: uint64(s.ID), ShardID: shard, CheckQuorum: true,
		ElectionRTT: 20, HeartbeatRTT: 2, // 1 s and 100 ms
		SnapshotEntries: 100_000, CompactionOverhead: 10_000, // limits the log, as in all systems
	})
	if err != nil {
		host.Close()
		return nil, err
	}
	return &dragonboatNode{host, host.GetNoOPSession(shard), uint64(s.ID)}, nil
}

func (b *dragonboatNode) Ready(context.Context) bool {
	leader, _, ok, err := b.host.GetLeaderID(shard)
	return err == nil && ok && leader == b.id
}

func (b *dragonboatNode) Run(ctx context.Context, p load.Phase) (load.Result, error) {
	end := time.Now().Add(p.Limit())
	return load.RunAhead(ctx, p, load.Async[*dragonboat.RequestState]{
		Begin: func(payload []byte) (*dragonboat.RequestState, error) {
			for {
				r, err := b.host.Propose(b.session, payload, p.Limit())
				if !errors.Is(err, dragonboat.ErrSystemBusy) || time.Now().After(end) {
					return r, err
				}
				time.Sleep(100 * time.Microsecond) // its queue of proposals is full
			}
		},
		Wait: applied,
	})
}

// applied waits for a proposal, as SyncPropose does.
func applied(ctx context.Context, r *dragonboat.RequestState) error {
	select {
	case result := <-r.AppliedC():
		if !result.Completed() {
			return fmt.Errorf("a proposal was not completed: %+v", result)
		}
		r.Release()
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (b *dragonboatNode) Close() error {
	b.host.Close()
	return nil
}

// nullMachine is a state machine without state, which is an advantage over a list.
type nullMachine struct{}

func (nullMachine) Update(sm.Entry) (sm.Result, error) { return sm.Result{}, nil }

func (nullMachine) Lookup(any) (any, error) { return nil, nil }

func (nullMachine) SaveSnapshot(io.Writer, sm.ISnapshotFileCollection, <-chan struct{}) error {
	return nil
}

func (nullMachine) RecoverFromSnapshot(io.Reader, []sm.SnapshotFile, <-chan struct{}) error {
	return nil
}

func (nullMachine) Close() error { return nil }
