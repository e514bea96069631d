package engine

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/discovery"
	"paxos/internal/sys/httpx"
	"paxos/internal/sys/logger"
	"paxos/internal/sys/platform"
)

// peerListener is the HTTP server of an engine, or of a Host, which only serves connections from other
// nodes. Its methods may be called on nil: there is none if the caller or a Host serves PeerHandler.
type peerListener struct {
	listener net.Listener
	served   chan struct{} // closed when serve has ended
}

// Limits for a connection until it is known to come from a node.
const (
	peerTimeout     = discovery.ListenerTimeout
	peerHeaderBytes = 16 << 10
	peerConnections = 64 // at a time; those taken over by the transport do not count
)

func listenForPeers(o *Options) (*peerListener, error) {
	if o.Mount {
		return nil, nil
	}
	l := o.Listener
	if l == nil {
		var err error
		if l, err = platform.Of(o.Dir).Listen(o.Self); err != nil {
			return nil, fmt.Errorf("listen for the other nodes: %w%s", err, listenHint(err))
		}
	}
	if d, ok := l.(interface{ SetDeadline(time.Time) error }); ok && errors.Is(d.SetDeadline(time.Time{}), net.ErrClosed) {
		return nil, errors.New("Options.Listener is closed: each Start needs a new one")
	}
	if o.ServeTLS != nil {
		l = tls.NewListener(l, o.ServeTLS)
	}
	return &peerListener{listener: l, served: make(chan struct{})}, nil
}

// choosePort replaces port 0 in Self, and in the same entry of Peers, by that of the listener.
func (o *Options) choosePort() error {
	host, port, err := net.SplitHostPort(o.Self)
	if err != nil || port != "0" || o.Mount && o.Listener == nil {
		return nil // complete reports what is wrong
	}
	if o.Listener == nil {
		l, err := platform.Of(o.Dir).Listen(o.Self)
		if err != nil {
			return fmt.Errorf("listen for the other nodes: %w%s", err, listenHint(err))
		}
		o.Listener = l
	}
	if _, port, err = net.SplitHostPort(o.Listener.Addr().String()); err != nil {
		return optionsError{fmt.Errorf("Options.Self has port 0, and Options.Listener none: %w", err)}
	}
	chosen := net.JoinHostPort(host, port)
	if i := slices.Index(o.Peers, o.Self); i >= 0 {
		o.Peers = slices.Clone(o.Peers)
		o.Peers[i] = chosen
	}
	o.Self = chosen
	return nil
}

// listenHint returns the remedy for a failed listen, if it is known.
func listenHint(err error) string {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return ": is another process listening there?"
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return ": Options.Self is not an address of this host; behind a gateway, set Options.Listener"
	}
	return ""
}

// serve accepts connections until close.
func (p *peerListener) serve(peers http.Handler, log hclog.Logger) error {
	defer close(p.served)
	mux := http.NewServeMux()
	mux.Handle("GET "+PeerPath, peers)
	var protocols http.Protocols
	protocols.SetHTTP1(true) // connections of peers are taken over, which HTTP/2 does not support
	server := &http.Server{
		Handler: mux, Protocols: &protocols, ReadHeaderTimeout: peerTimeout, IdleTimeout: peerTimeout, WriteTimeout: peerTimeout,
		MaxHeaderBytes: peerHeaderBytes, ErrorLog: logger.ForHTTP(log),
	}
	defer server.Close()
	limit := httpx.NewLimit(httpx.LimitWithin(peerConnections), time.Second)
	limit.Apply(server)
	if err := server.Serve(limit.Listener(p.listener)); !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("serve the other nodes on %s: %w", p.listener.Addr(), err)
	}
	return nil
}

// close stops listening.
func (p *peerListener) close() error {
	if p == nil {
		return nil
	}
	if err := p.listener.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("close %s: %w", p.listener.Addr(), err)
	}
	return nil
}

// wait waits until serve has ended, after close.
func (p *peerListener) wait() {
	if p != nil {
		<-p.served
	}
}

// PeerHandler returns a handler for GET PeerPath requests of the other nodes. It is
// for the caller's own server, with Options.Mount. The server must support HTTP/1.1,
// because the connections are taken over, and must not wrap its connections. A middleware that
// wraps the http.ResponseWriter must give it a method Unwrap; see http.ResponseController.
func (e *Engine) PeerHandler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !e.hasJoined() {
			if err := e.options.authorize(r); err != nil {
				refusePeer(w, err)
				return
			}
			if !httpx.FromBrowser(r) {
				e.options.discovery().HearBeforeJoin(r)
			}
			http.Error(w, "this node has not joined its cluster yet", http.StatusServiceUnavailable)
			return
		}
		if r.URL.RawQuery == discovery.Query {
			if httpx.FromBrowser(r) { // a request can announce that a node has moved
				httpx.RefuseBrowser(w, errors.New("this path is for nodes, not browsers; GET /v1/members returns the members of list servers"))
				return
			}
			if err := e.options.authorize(r); err != nil {
				refusePeer(w, err)
				return
			}
			e.members.ServeHTTP(w, r)
			return
		}
		e.transport.Handler().ServeHTTP(w, r)
	})
}
