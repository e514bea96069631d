package engine

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/discovery"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/sys/config"
	"paxos/internal/sys/logger"
	"paxos/internal/transport/shared"
	"paxos/storage"
	"paxos/wal"
)

// HostOptions configures a Host. Dir and Self must be set.
type HostOptions struct {
	// Dir is the folder of all stores: that of a group is Dir/GROUP.
	Dir string
	// Self is the host:port at which the other hosts reach this one. All
	// members of its groups must use the same spelling.
	Self string
	// Journal makes the groups share their fdatasyncs, through a journal in Dir/_journal. That is
	// faster if several groups are busy. After a crash, the store of a group is complete only
	// once StartHost has run on Dir, with or without this option; until then it is refused.
	Journal bool

	// These are for all groups, and as in Options.
	Listener          net.Listener
	Dial              func(ctx context.Context, address string) (net.Conn, error)
	Token             string
	Insecure          bool
	ServeTLS, DialTLS *tls.Config
	GetDialTLS        func() *tls.Config
	Logger            *slog.Logger
	Log               hclog.Logger
}

// Host runs nodes of many clusters, which are called groups here, in one process. They share the
// address and the connections to other hosts. A group with nothing to do sleeps: it sends no
// heartbeats, and wakes for the next command or if one of its hosts disappears. A node that is cut off
// while its group sleeps detects it within 10 s, so Engine.Stale may be too low by that much.
//
// All members of a group must be on a Host, each on a different one. All methods are safe for concurrent use.
type Host struct {
	options     Options // what all groups have in common
	connections *shared.Connections
	peers       *peerListener
	journal     *wal.Journal   // nil without HostOptions.Journal
	keeping     sync.WaitGroup // keepJournal
	claims      rebuilds.Claims

	running context.Context // ends with the host
	cancel  context.CancelFunc

	empty    context.Context // ends when the first group runs
	endEmpty context.CancelFunc

	mu       sync.Mutex
	engines  map[string]*Engine // by cluster id
	named    map[string]*Engine // by the id of the group's name, which differs after a restore
	starting sync.WaitGroup     // calls of Start; none is added once running has ended
	failure  error              // why the host has ended; nil: Stop
}

// groupSegmentBytes is the size of the log's files. A group of its own has larger
// ones, but a host may have thousands of groups, each with at least one file.
const groupSegmentBytes = 1 << 20

// StartHost starts a Host without groups. The caller must Stop it.
func StartHost(o HostOptions) (*Host, error) {
	h := &Host{engines: make(map[string]*Engine), named: make(map[string]*Engine), options: Options{
		Dir: o.Dir, Self: o.Self, Listener: o.Listener, Dial: o.Dial, Token: o.Token, Insecure: o.Insecure,
		ServeTLS: o.ServeTLS, DialTLS: o.DialTLS, GetDialTLS: o.GetDialTLS, Logger: o.Logger, Log: o.Log,
	}}
	h.empty, h.endEmpty = context.WithCancel(context.Background())
	h.running, h.cancel = context.WithCancel(context.Background())
	_, err := h.options.complete()
	if err == nil {
		h.peers, err = listenForPeers(&h.options)
	}
	if err == nil {
		if err = h.openJournal(o.Journal); err != nil {
			err = errors.Join(err, h.peers.close())
		}
	}
	if err != nil {
		if o.Listener != nil {
			_ = o.Listener.Close() // again, in some cases
		}
		h.options.endLog()
		return nil, fmt.Errorf("start a host: %w", err)
	}
	h.connections = shared.New(shared.Options{
		Self: h.options.Self, Log: h.options.Log, Dial: byName(h.dialPeer), DialBack: h.options.dialBack(h.peers, h.dialPeer),
		AddHeader: h.options.withTokens(h.introduce), Authorize: h.authorizePeer,
	})
	go func() {
		if err := h.peers.serve(http.HandlerFunc(h.servePeer), h.options.Log); err != nil {
			_, _ = h.end(err)
		}
	}()
	if h.journal != nil {
		h.keeping.Go(h.keepJournal)
	}
	logger.Flush(h.options.Log)
	return h, nil
}

// Start starts this host's node of a group, like the function Start. The name of the group is also that
// of its folder and its cluster, and appears in logs and metrics. It must be the same on all hosts, never
// change, and never be used for another group. In o, Cluster, Name, Mount, Machine, GetTokens and the fields that
// HostOptions also has must not be set.
func (h *Host) Start(ctx context.Context, group string, m Machine, o Options) (*Engine, error) {
	if err := h.complete(group, m, &o); err != nil {
		return nil, fmt.Errorf("start group %q: %w", group, err)
	}
	defer h.starting.Done()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(h.running, func() { cancel(ErrStopped) })()
	e, err := Start(ctx, o)
	if err == nil && h.running.Err() != nil {
		return nil, errors.Join(fmt.Errorf("start group %q: %w", group, ErrStopped), e.Stop())
	}
	if errors.Is(err, ErrWrongStore) {
		if store, unread := storage.ReadIdentity(o.Dir); unread == nil && !config.HasName(store.Cluster, group) {
			err = fmt.Errorf("%w; to restore this group, use --cluster-name %s", err, group)
		}
	}
	return e, err
}

// complete sets the fields of o that belong to the host, and adds the call to starting.
func (h *Host) complete(group string, m Machine, o *Options) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.running.Err() != nil:
		return cmp.Or(h.failure, ErrStopped)
	case group == "." || !config.ValidName(group) || !filepath.IsLocal(group) || filepath.Base(group) != group:
		return optionsError{errors.New("the name must be that of a folder: one word of up to 64 printable ASCII characters")}
	case h.journal != nil && strings.EqualFold(group, storage.JournalName):
		return optionsError{errors.New("that is the folder of the journal; choose another name")}
	case o.Dir != "" || o.Self != "" || o.Listener != nil || o.Dial != nil || o.ServeTLS != nil || o.DialTLS != nil || o.GetDialTLS != nil || o.Logger != nil || o.Log != nil:
		return optionsError{errors.New("the fields Dir, Self, Listener, Dial, TLS, Logger and Log belong to HostOptions")}
	case o.Token != "" || o.Insecure:
		return optionsError{errors.New("the fields Token and Insecure belong to HostOptions")}
	case o.Cluster != "" || o.Name != "" || o.Mount || o.Machine != nil || o.GetTokens != nil:
		return optionsError{errors.New("the fields Cluster, Name, Mount, Machine and GetTokens must not be set in Options")}
	}
	o.Dir, o.Self, o.Dial = filepath.Join(h.options.Dir, group), h.options.Self, h.options.Dial
	o.ServeTLS, o.DialTLS, o.GetDialTLS, o.Log = h.options.ServeTLS, h.options.DialTLS, h.options.GetDialTLS, h.options.Log
	o.Token, o.Insecure = h.options.Token, h.options.Insecure
	o.Cluster, o.Name, o.Mount, o.Machine, o.host = group, group, true, m, h
	h.starting.Add(1)
	return nil
}

// join returns an engine's part of the connections.
func (h *Host) join(e *Engine) (peerTransport, error) {
	t, err := h.connections.Join(e.identity.Cluster)
	if err != nil {
		return nil, fmt.Errorf("start group %q on host %s: %w", e.options.Name, h.options.Self, err)
	}
	return t, nil
}

// segmentBytes returns the size of the log's files, or 0 for the default if there is no host.
func (h *Host) segmentBytes() int64 {
	if h == nil {
		return 0
	}
	return groupSegmentBytes
}

// add adds an engine. It does nothing if there is no host.
func (h *Host) add(e *Engine) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	select {
	case <-e.ended: // remove may have been called already
		return
	default:
	}
	h.engines[e.identity.Cluster.String()] = e
	h.named[config.NamedCluster(e.Group()).String()] = e
	h.endEmpty()
}

// remove removes an engine that has ended. It does nothing if there is no host.
func (h *Host) remove(e *Engine) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if id := e.identity.Cluster.String(); h.engines[id] == e {
		delete(h.engines, id)
	}
	if id := config.NamedCluster(e.Group()).String(); h.named[id] == e {
		delete(h.named, id)
	}
}

// servePeer answers GET PeerPath requests of other hosts, and of nodes that join a group.
func (h *Host) servePeer(w http.ResponseWriter, r *http.Request) {
	if r.URL.RawQuery != discovery.Query {
		h.connections.Handler().ServeHTTP(w, r)
		return
	}
	if err := h.options.authorize(r); err != nil { // first: others must not learn which groups exist
		refusePeer(w, err)
		return
	}
	h.mu.Lock()
	cluster := r.Header.Get(discovery.ClusterHeader)
	e := h.engines[cluster]
	// A node that joins knows only the name. An old member ignores the answer, but must not move a member of this group.
	if e == nil && r.Header.Get(discovery.MovedHeader) == "" {
		e = h.named[cluster]
	}
	h.mu.Unlock()
	if e == nil {
		http.Error(w, "this host has no node of the group", http.StatusNotFound)
		return
	}
	e.PeerHandler().ServeHTTP(w, r)
}

// end ends all groups, and refuses further ones. It returns the running ones, and the first
// failure of the host. failure is nil for a clean end.
func (h *Host) end(failure error) (engines []*Engine, first error) {
	if failure != nil {
		h.options.Log.Error("stopping", "host", h.options.Self, "error", failure)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.cancel()
	h.failure = cmp.Or(h.failure, failure)
	engines = slices.Collect(maps.Values(h.engines))
	for _, e := range engines {
		go e.end(h.failure)
	}
	return engines, h.failure
}

// Stop stops all groups, as Engine.Stop does, and then the host. It returns their errors, but not that
// of a group that has ended earlier; see Engine.Err. A Start in progress fails, and Stop waits for it.
func (h *Host) Stop() error { return h.Shutdown(context.Background()) }

// Shutdown is Stop with a limit; see Engine.Shutdown.
func (h *Host) Shutdown(ctx context.Context) error {
	defer h.options.endLog()
	engines, _ := h.end(nil)
	var err error
	for _, e := range engines {
		err = errors.Join(err, e.Shutdown(ctx))
	}
	err = errors.Join(err, h.awaitStarts(ctx), h.peers.close())
	h.peers.wait()
	_, failure := h.end(nil)
	return errors.Join(failure, err, h.connections.Close())
}

// awaitStarts waits until no Start is in progress and the journal is closed, after end.
func (h *Host) awaitStarts(ctx context.Context) error {
	done := make(chan struct{})
	go func() {
		h.starting.Wait()
		h.keeping.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("stop: a group is still starting or stopping: %w", context.Cause(ctx))
	}
}
