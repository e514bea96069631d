package listclient_test

import (
	"context"
	"errors"
	"log"
	"net/http/httptest"
	"os"
	"testing"

	"paxos/engine"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/server"
	"paxos/server/listclient"
)

// alone returns the options of the only member of a new cluster. No peer dials it, so it does not listen.
func alone(dir string) engine.Options {
	return engine.Options{Dir: dir, Self: "127.0.0.1:5000", Init: true, Mount: true}
}

// cluster starts a list server for the examples. A real Config names all servers of the cluster.
func cluster() (cfg listclient.Config, stop func()) {
	dir, err := os.MkdirTemp("", "listclient")
	if err != nil {
		log.Fatal(err)
	}
	e, err := engine.Start(context.Background(), alone(dir))
	if err != nil {
		log.Fatal(err)
	}
	s := httptest.NewServer(server.New(server.Options{Engine: e.List()}).Handler())
	return listclient.Config{Servers: []string{s.Listener.Addr().String()}}, func() {
		s.Close()
		if err := errors.Join(e.Stop(), os.RemoveAll(dir)); err != nil {
			log.Fatal(err)
		}
	}
}

// startEngine returns the empty list of a cluster of one, once that is up to date and has its founding id.
func startEngine(t testing.TB, change ...func(*engine.Options)) engine.List {
	t.Helper()
	o := alone(t.TempDir())
	for _, f := range change {
		f(&o)
	}
	e, err := engine.Start(t.Context(), o)
	ensure.NoError(t, err)
	t.Cleanup(func() { ensure.NoError(t, e.Stop()) })
	ensure.Soon(t, "the cluster is founded", func() bool { return e.Stale() >= 0 && e.Founding() != 0 })
	return e.List()
}

// disturbed is an engine that calls before with the name of each method that appends, trims or waits for a
// read. It may block. If it returns an error, the call does not reach the engine.
type disturbed struct {
	server.Engine
	before func(ctx context.Context, method string) error
}

func (e disturbed) Append(ctx context.Context, payloads [][]byte) ([]engine.Placed, error) {
	if err := e.before(ctx, "Append"); err != nil {
		return nil, err
	}
	return e.Engine.Append(ctx, payloads)
}

func (e disturbed) OpenSession(ctx context.Context, nonce engine.Nonce) (engine.SessionID, error) {
	if err := e.before(ctx, "OpenSession"); err != nil {
		return 0, err
	}
	return e.Engine.OpenSession(ctx, nonce)
}

func (e disturbed) AppendIn(ctx context.Context, s engine.SessionID, first engine.Seq, payloads [][]byte) ([]engine.Placed, error) {
	if err := e.before(ctx, "AppendIn"); err != nil {
		return nil, err
	}
	return e.Engine.AppendIn(ctx, s, first, payloads)
}

func (e disturbed) Trim(ctx context.Context, before uint64) (uint64, error) {
	if err := e.before(ctx, "Trim"); err != nil {
		return 0, err
	}
	return e.Engine.Trim(ctx, before)
}

func (e disturbed) Barrier(ctx context.Context) error {
	if err := e.before(ctx, "Barrier"); err != nil {
		return err
	}
	return e.Engine.Barrier(ctx)
}
