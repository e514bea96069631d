package main

import (
	"context"
	"io"
	"path/filepath"

	"paxos/engine"
	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/replica"
)

func main() {
	replica.Main(map[string]replica.Open{"paxos-engine": openEngine, "paxos-engine-large": openEngine})
}

// library is one node of the engine, with a state machine without state.
type library struct {
	engine *engine.Engine
}

func openEngine(ctx context.Context, s replica.Spec) (replica.Driver, error) {
	o := engine.Options{
		Dir: filepath.Join(s.Dir, "engine"), Self: s.Addresses[s.ID-1], Peers: s.Addresses, Init: true, Machine: nullMachine{},
	}
	if s.System == "paxos-engine-large" {
		o.CommandBytes = 1 << 20
	}
	e, err := engine.Start(ctx, o)
	if err != nil {
		return nil, err
	}
	return &library{e}, nil
}

func (l *library) Ready(context.Context) bool { return l.engine.Leader().Leads }

func (l *library) Run(ctx context.Context, p load.Phase) (load.Result, error) {
	switch {
	case p.Op == load.Read:
		return load.Run(ctx, p, func(ctx context.Context, _ int, _ []byte) error { return l.engine.Read(ctx) })
	case p.Bytes > engine.MaxCommand:
		return load.Run(ctx, p, func(ctx context.Context, _ int, payload []byte) error {
			_, err := l.engine.Propose(ctx, payload)
			return err
		})
	}
	ctx, cancel := context.WithTimeout(ctx, p.Limit())
	defer cancel()
	return load.RunAhead(ctx, p, load.Async[engine.Pending]{
		Begin: func(payload []byte) (engine.Pending, error) { return l.engine.BeginContext(ctx, payload) },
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
