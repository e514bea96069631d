package engine

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http/httptest"
	"testing"
)

// The nodes do not listen at the addresses in Peers. Only Dial finds them. The sockets are real.
func TestDialFindsTheOtherNodes(t *testing.T) {
	web := httptest.NewTLSServer(nil) // has a certificate for 127.0.0.1
	defer web.Close()
	trusted := x509.NewCertPool()
	trusted.AddCert(web.Certificate())
	for name, set := range map[string]func(o *Options){
		"plain":    func(*Options) {},
		"with TLS": func(o *Options) { o.ServeTLS, o.DialTLS = web.TLS, &tls.Config{RootCAs: trusted} },
		"renewed TLS": func(o *Options) {
			o.ServeTLS, o.GetDialTLS = web.TLS, func() *tls.Config { return &tls.Config{RootCAs: trusted} }
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes, listening := nodesAt(t, realAddresses(t, 2)), map[string]string{}
			for _, n := range nodes {
				l, err := net.Listen("tcp", "127.0.0.1:0")
				must(t, err)
				listening[n.options.Self] = l.Addr().String()
				n.options.Listener = l
				n.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
					return new(net.Dialer).DialContext(ctx, "tcp", listening[address])
				}
				set(&n.options)
			}
			startAll(nodes)
			propose(t, nodes[0], "x")
			agree(t, nodes, 1)
		})
	}
}

// Without a certificate that the node trusts, nothing is sent over the caller's connection.
func TestDialIsEncryptedWithTLS(t *testing.T) {
	web := httptest.NewTLSServer(nil)
	defer web.Close()
	o := Options{DialTLS: &tls.Config{RootCAs: x509.NewCertPool()}}
	o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	if _, err := byName(o.dialAt)(t.Context(), web.Listener.Addr().String()); err == nil {
		t.Error("the connection is not refused")
	}
}
