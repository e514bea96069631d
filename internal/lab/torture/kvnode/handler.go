package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paxos/engine"
	"paxos/internal/server"
)

const (
	patience     = 5 * time.Second // for a request
	largePadding = 3 * engine.MaxCommand
	largeEvery   = 101 // commands; a prime, so that large ones take each way to propose
)

// handler is the HTTP interface of a node.
type handler struct {
	engine  *engine.Engine
	machine *machine
	large   bool

	commands atomic.Uint64
	// term is the node's last term. It is kept until the engine refuses it, as by a program that is slow to notice.
	term atomic.Uint64
	// watched has the metadata of each member as of the last report of WatchMembers.
	watched atomic.Pointer[map[engine.NodeID]string]
}

func newHandler(ctx context.Context, e *engine.Engine, m *machine, s *settings) http.Handler {
	h := &handler{engine: e, machine: m, large: s.large}
	go h.claimTerms(ctx)
	go h.watchMetadata(ctx)
	mux := http.NewServeMux()
	mux.Handle("GET /kv/{key}", route(h.read))
	mux.Handle("PUT /kv/{key}", route(h.write))
	mux.Handle("DELETE /kv/{key}", route(h.write))
	mux.Handle("GET /v1/list", route(h.ledger))
	mux.Handle("GET /metadata", route(h.metadata))
	mux.Handle("PUT /metadata", route(h.setMetadata))
	mux.Handle("POST /image", route(h.takeImage))
	mux.Handle("POST /backup", route(h.backUp))
	mux.Handle("GET "+engine.BackupPath, e.BackupHandler())
	if s.Mount {
		mux.Handle(engine.PeerPath, e.PeerHandler())
	}
	// A Server needs the cluster's id, which a node with JoinLater does not know yet.
	listServer := func() http.Handler { return server.New(server.Options{Engine: e.List(), Witness: s.Witness}).Handler() }
	admin := sync.OnceValue(listServer)
	// This passes any request of a list server to the engine, which must itself refuse those that do not fit.
	mux.HandleFunc("/unchecked/", func(w http.ResponseWriter, r *http.Request) {
		http.StripPrefix("/unchecked", listServer()).ServeHTTP(w, r)
	})
	for _, path := range []string{"/v1/members", "/v1/leader", "/v1/status", "/readyz"} {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			if e.ID() == 0 {
				http.Error(w, `{"error": {"code": "unavailable", "message": "not added yet", "outcome": "not_done"}}`, http.StatusServiceUnavailable)
				return
			}
			admin().ServeHTTP(w, r)
		})
	}
	return mux
}

// route is a handler with a time limit, whose error is sent as 503.
type route func(ctx context.Context, w http.ResponseWriter, r *http.Request) error

func (do route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	err := do(ctx, w, r)
	if err == nil {
		return
	}
	outcome := "not_done"
	if errors.Is(err, engine.ErrUnknown) {
		outcome = "unknown"
	}
	w.WriteHeader(http.StatusServiceUnavailable)
	_ = json.NewEncoder(w).Encode(map[string]string{"error": err.Error(), "outcome": outcome})
}

func (h *handler) read(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	var value string
	if err := h.engine.Query(ctx, func() { value = h.machine.Keys[r.PathValue("key")] }); err != nil {
		return err
	}
	if value == "" {
		w.WriteHeader(http.StatusNotFound)
	}
	fmt.Fprint(w, value)
	return nil
}

func (h *handler) write(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	value, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	c := command{Key: r.PathValue("key"), Value: string(value)}
	if query := r.URL.Query(); query.Has("if") {
		c.Old = new(query.Get("if"))
	}
	switch matched, err := h.propose(ctx, c); {
	case err != nil:
		return err
	case matched.(bool):
		w.WriteHeader(http.StatusNoContent)
	default:
		w.WriteHeader(http.StatusPreconditionFailed)
	}
	return nil
}

// propose uses the engine's ways to propose in turn.
func (h *handler) propose(ctx context.Context, c command) (any, error) {
	n := h.commands.Add(1)
	if term := h.term.Load(); h.large && n%largeEvery == 0 {
		c.Padding = strings.Repeat(".", largePadding)
	} else if term != 0 && n%2 == 0 {
		c.Fence = fence{Term: term, Node: h.engine.ID()}
	}
	data, _ := json.Marshal(c) // never fails for this type
	switch {
	case c.Fence.Term != 0:
		result, err := h.engine.ProposeInTerm(ctx, c.Fence.Term, data)
		if errors.Is(err, engine.ErrNotLeader) {
			h.term.CompareAndSwap(c.Fence.Term, 0)
		}
		return result, err
	case n%3 == 0:
		pending, err := h.engine.BeginContext(ctx, data)
		if err != nil {
			return nil, err
		}
		return pending.Wait(ctx)
	case n%3 == 1 && c.Padding == "":
		return h.engine.Begin(data).Wait(ctx)
	}
	return h.engine.Propose(ctx, data)
}

func (h *handler) claimTerms(ctx context.Context) {
	for range h.engine.WatchLeader(ctx) {
		for ; h.engine.Leader().Leads && ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			if term, err := h.engine.Term(ctx); err == nil {
				h.term.Store(term)
				break
			}
		}
	}
}

// ledger sends the ledger as a list server sends its list, one number to a line.
func (h *handler) ledger(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	if r.URL.Query().Get("consistency") != "local" {
		if err := h.engine.Read(ctx); err != nil {
			return err
		}
	}
	var ledger []uint32
	if err := h.engine.LookContext(ctx, func() { ledger = h.machine.Ledger }); err != nil {
		return err
	}
	for _, sum := range ledger {
		fmt.Fprintln(w, sum)
	}
	return nil
}

func (h *handler) metadataOf(members []engine.Member) map[engine.NodeID]string {
	all := map[engine.NodeID]string{}
	for _, m := range members {
		all[m.ID] = h.engine.Metadata(m.ID)
	}
	return all
}

func (h *handler) watchMetadata(ctx context.Context) {
	for members := range h.engine.WatchMembers(ctx) {
		h.watched.Store(new(h.metadataOf(members)))
	}
}

// metadata sends the metadata of all members: as a linearizable read finds it, and as it was last watched.
func (h *handler) metadata(ctx context.Context, w http.ResponseWriter, _ *http.Request) error {
	if err := h.engine.Read(ctx); err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(map[string]any{"read": h.metadataOf(h.engine.Members()), "watched": h.watched.Load()})
}

// setMetadata sets this member's metadata, and sends the member's id.
func (h *handler) setMetadata(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	value, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	if err := h.engine.SetMetadata(ctx, string(value)); err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(h.engine.ID())
}

// backUp sends a backup as a string of JSON, once it is complete.
func (h *handler) backUp(ctx context.Context, w http.ResponseWriter, _ *http.Request) error {
	var backup bytes.Buffer
	if err := h.engine.Backup(ctx, &backup); err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(backup.Bytes())
}

// takeImage writes an image, and sends the numbers of commands that were applied before and that it covers.
func (h *handler) takeImage(ctx context.Context, w http.ResponseWriter, _ *http.Request) error {
	var applied uint64
	h.engine.Look(func() { applied = h.machine.Position })
	if err := h.engine.TakeImage(ctx); err != nil {
		return err
	}
	after, _ := h.engine.MachineFigures() // without a machine, TakeImage has failed
	return json.NewEncoder(w).Encode(map[string]uint64{"applied": applied, "covered": after.ImageCommands})
}
