package servers

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/discovery"
	"paxos/internal/sys/config"
	"paxos/internal/sys/httpx"
	"paxos/internal/sys/logger"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/terminal"
	"paxos/storage"
)

// Limits for the requests to a server that waits for its peers.
const (
	waitingConnections = 256
	waitingHeaderBytes = 64 << 10
)

// awaitFounding is the part of --init-all that precedes the start.
func (s *listServer) awaitFounding(ctx context.Context) error {
	o := s.engineOptions()
	if s.flags.dataDir == "" && !cli.HasStore(o.Dir) {
		if own := storeAt(ctx, filepath.Dir(o.Dir), o.Self); own != "" {
			return fmt.Errorf("%w in %s, but %s is a store of %s: its line in the cluster file has moved; start it with --data-dir %s",
				storage.ErrNotFormatted, o.Dir, own, o.Self, terminal.ShellWords(own))
		}
	}
	founder, err := discovery.NewFounder(discovery.Options{
		Dir: o.Dir, Self: o.Self, Peers: o.Peers, Cluster: o.Cluster, Log: s.log, Dial: s.dialPeer, Tokens: s.live.peerTokens,
	}, s.servers)
	if founder == nil {
		return err
	}
	defer s.serveMeanwhile(s.waitingHandler(founder))()
	s.joinAt, err = founder.Await(ctx)
	return err
}

// defaultFolder matches the name of a server's folder without --data-dir.
var defaultFolder = regexp.MustCompile(`^server-\d+$`)

// storeAt returns a default folder in parent with the store of a member at an address, or "". The default folder
// follows the number of a server's line, so after a sort of the cluster file, all servers would seem new.
func storeAt(ctx context.Context, parent, address string) string {
	for _, dir := range inspect.Stores(parent) {
		if !defaultFolder.MatchString(filepath.Base(dir)) {
			continue // an operator has moved it aside
		}
		folder, err := inspect.Open(dir, inspect.Options{Context: ctx})
		if err != nil {
			continue // it may belong to another user
		}
		store := folder.Store()
		_ = folder.Close() // nothing was written
		isOwn := func(m inspect.Member) bool { return m.ID == store.ID && config.SameAddress(m.Address, address) }
		if store.List != nil && slices.ContainsFunc(store.List.Members, isOwn) {
			return dir
		}
	}
	return ""
}

func (s *listServer) dialPeer(ctx context.Context, address string) (net.Conn, error) {
	conn, err := platform.Of(s.dir()).Dial(ctx, s.self.Address(), address)
	if config := s.live.now.Load().peers; err == nil && config != nil {
		return httpx.Encrypt(ctx, conn, address, config)
	}
	return conn, err
}

// waitingHandler answers the peers, and sends clients elsewhere.
func (s *listServer) waitingHandler(founder *discovery.Founder) http.HandlerFunc {
	var refusals logger.Limiter
	return func(w http.ResponseWriter, r *http.Request) {
		security := s.live.now.Load()
		isPeer := security.tls == nil || httpx.VerifyPeer(r.TLS, security.tls) == nil
		_, accepted := security.peerTokens()
		reason := founder.Waits()
		switch err := httpx.CheckPeer(r, accepted); {
		case err != nil && r.URL.Path == discovery.Path:
			refusals.Warn(s.log, "refused a connection to the peers' path", "remote", r.RemoteAddr, "reason", err)
			httpx.RefusePeer(w, err)
		case isPeer && founder.Answer(w, r):
		case r.URL.Path == "/healthz" && reason != "": // a restart would not help
			_, _ = io.WriteString(w, "ok\n")
		case reason == "" || security.token != "": // the reason names the peers
			httpx.Refuse(w, http.StatusServiceUnavailable, "unavailable", "this server has no store yet; see its log")
		default:
			httpx.Refuse(w, http.StatusServiceUnavailable, "unavailable", "this server has no store yet: "+reason)
		}
	}
}

// serveMeanwhile serves on the server's listener until stop is called, which leaves the listener open.
func (s *listServer) serveMeanwhile(handler http.Handler) (stop func()) {
	server := &http.Server{
		Handler: handler, ReadTimeout: discovery.ListenerTimeout, WriteTimeout: discovery.ListenerTimeout, MaxHeaderBytes: waitingHeaderBytes,
		ErrorLog: logger.ForHTTP(s.log),
	}
	server.SetKeepAlivesEnabled(false) // so its connections end by themselves
	limit := httpx.NewLimit(httpx.LimitWithin(waitingConnections), time.Second)
	limit.Apply(server)
	lent := unclosableListener{s.listener.(timedListener)}
	listener := limit.Listener(s.live.listener(lent))
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) })
	return func() {
		_ = listener.Close()
		serving.Wait()
		_ = lent.SetDeadline(time.Time{})
	}
}
