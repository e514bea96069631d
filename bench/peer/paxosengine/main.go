package main

import (
	"context"
	"io"
	"path/filepath"

	"paxos/bench/replica"
	"paxos/engine"
	"paxos/internal/bench/load"
)

func main() {
	replica.Main(map[string]replica.Open{"paxos-engine": openEngine})
}

// library is one node of the engine, with a state machine without state.
type library struct {
	engine *engine.Engine
}

func openEngine(ctx context.Context, s replica.Spec) (replica.Driver, error) {
	e, err := engine.Start(ctx, engine.Options{
		Dir: filepath.Join(s.Dir, "engine"), Self: s.Addresses[s.ID-1], Peers: s.Addresses, Init: true, Machine: nullMachine{},
	})
	if err != nil {
		return nil, err
	}
	return &library{e}, nil
}

func (l *library) Ready(context.Context) bool { return l.engine.Leader().Leads }

func (l *library) Run(ctx context.Context, p load.Phase) (load.Result, error) {
	return load.RunAhead(ctx, p, load.Async[engine.Pending]{
		Begin: func(payload []byte) (engine.Pending, error) { return l.engine.Begin(payload), nil },
		Wait: func(ctx context.Context, command engine.Pending) error {
			_, err := command.Wait(ctx)
			return err
		},
	})
}

func (l *library) Close() error { return l.engine.Stop() }

// nullMachine is a state machine without state, like those of the peers.
type nullMachine struct{}

func (nullMachine) Apply([]byte) any { return nil }

func (nullMachine) Snapshot(io.Writer) error { return nil }

func (nullMachine) Restore(io.Reader) error { return nil }
