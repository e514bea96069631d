package engine

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"paxos/internal/sys/httpx"
)

// Invariant: if ServeTLS has ClientCAs for a node's connection, a request to PeerPath has an effect only if
// its certificate leads to one of them. What the server has verified does not count: with Mount, it
// may also trust the authority of the program's users.

// checkCertificate returns an error if the certificate of a peer's request must be
// refused. required reports whether nodes need one.
func (o *Options) checkCertificate(r *http.Request) (required bool, err error) {
	configs, err := o.peerConfigs(r)
	if err != nil {
		return false, err
	}
	for _, config := range configs {
		if err := httpx.VerifyPeer(r.TLS, config); err != nil {
			return true, err
		}
	}
	return len(configs) > 0 && configs[0].ClientCAs != nil, nil
}

// peerConfigs returns the configurations that a request must satisfy. The first one is that for nodes.
func (o *Options) peerConfigs(r *http.Request) (configs []*tls.Config, err error) {
	if o.ServeTLS == nil {
		return nil, nil
	}
	if o.ServeTLS.GetConfigForClient == nil {
		return []*tls.Config{o.ServeTLS}, nil
	}
	// The caller chooses the server name, and may choose one that is meant for users. So
	// it must also satisfy the configuration for the name that nodes use.
	dial := cmp.Or(o.dialTLS(), new(tls.Config))
	host, _, _ := net.SplitHostPort(o.Self)
	names := []string{cmp.Or(dial.ServerName, host)}
	if r.TLS != nil && r.TLS.ServerName != "" {
		names = append(names, r.TLS.ServerName)
	}
	for _, name := range slices.Compact(names) {
		config, err := configForClient(o.ServeTLS, &tls.Config{ServerName: name, NextProtos: dial.NextProtos}, r)
		if err != nil {
			return nil, fmt.Errorf("ServeTLS.GetConfigForClient for %q: %w", name, err)
		}
		if config == nil || config.ClientCAs == nil {
			config = o.ServeTLS
		}
		configs = append(configs, config)
	}
	return configs, nil
}

var errHandshakeEnded = errors.New("the handshake has ended")

// configForClient returns the result of server.GetConfigForClient for a client at the addresses of a request.
// It begins a handshake in memory, because only package tls can make a ClientHelloInfo whose methods work.
func configForClient(server, client *tls.Config, r *http.Request) (config *tls.Config, err error) {
	near, far := net.Pipe()
	defer near.Close()
	go func() {
		defer far.Close()
		_ = tls.Client(far, httpx.WithoutHTTP2(client)).Handshake()
	}()
	err = errHandshakeEnded // unless it gets as far as the call
	ask := &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		config, err = server.GetConfigForClient(hello)
		return nil, errHandshakeEnded
	}}
	_ = tls.Server(requestConn{Conn: near, request: r}, ask).HandshakeContext(context.WithoutCancel(r.Context()))
	return config, err
}

// requestConn is a connection that reports the addresses of a request.
type requestConn struct {
	net.Conn
	request *http.Request
}

func (c requestConn) LocalAddr() net.Addr {
	local, _ := c.request.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return cmp.Or(local, c.Conn.LocalAddr())
}

func (c requestConn) RemoteAddr() net.Addr {
	remote, _ := netip.ParseAddrPort(c.request.RemoteAddr) // the zero address if it is not TCP
	return net.TCPAddrFromAddrPort(remote)
}

// dialTLS returns the configuration for the next connection to another node.
func (o *Options) dialTLS() *tls.Config {
	if o.GetDialTLS != nil {
		return o.GetDialTLS()
	}
	return o.DialTLS
}
