package engine

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/needs"
)

// issue returns a certificate for 127.0.0.1.
func issue(a *needs.Authority, name string, template x509.Certificate) []tls.Certificate {
	template.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)}
	leaf, key := a.Sign(name, &template)
	return []tls.Certificate{{Certificate: [][]byte{leaf.Raw}, PrivateKey: key}}
}

// mount serves a node's PeerHandler until the test ends, without TLS if config is nil.
func mount(t *testing.T, n *testNode, config *tls.Config) {
	panics := cancelAt{"panic", func() { t.Error("the handler has panicked") }} // to a caller, that looks like a refusal
	serve(t, n.options.Self, &http.Server{Handler: n.PeerHandler(), TLSConfig: config, ErrorLog: log.New(panics, "", 0)})
}

// peerRoute is a kind of request to PeerPath.
type peerRoute struct{ query, header, value string }

var peerRoutes = []peerRoute{
	{"", "Upgrade", "paxos-peer/1"},
	{"?members", "Paxos-Timeout", "1s"},
	{"?members", "Paxos-At-Once", "1"},
	{"?members", "Paxos-Turn", "1"},
	{"?members", "Paxos-Moved", "0 2 127.0.0.1:1"},
	{"?members", "Paxos-Help", `{"entries":{}}`},
	{"?members", "Paxos-Help", `{"check":{}}`},
	{"?members", "Paxos-Help", `{"renew":{"member":2}}`},
}

// caller returns a client with a certificate, or without one.
func caller(t *testing.T, serverName string, own []tls.Certificate) *http.Transport {
	client := &http.Transport{DialContext: testbed.NetworkOf(t).DialContext, TLSClientConfig: &tls.Config{
		CurvePreferences:   []tls.CurveID{tls.X25519}, // the fastest
		ServerName:         serverName,
		InsecureSkipVerify: true,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { // whichever authorities are asked for
			return &append(own, tls.Certificate{})[0], nil
		},
	}}
	t.Cleanup(client.CloseIdleConnections)
	return client
}

// admits reports whether a request gets past the check of its certificate.
func (r peerRoute) admits(t *testing.T, client *http.Transport, url string) bool {
	request, err := http.NewRequestWithContext(patient(t), http.MethodGet, url+PeerPath+r.query, nil)
	must(t, err)
	request.Header.Set(r.header, r.value)
	response, err := client.RoundTrip(request)
	if err != nil { // the handshake has refused it
		return false
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body) // so that the connection is used again
	return response.StatusCode != http.StatusForbidden
}

func TestEachPeerRouteAdmitsOnlyNodes(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := needs.NewAuthority(t, "nodes")
		users := needs.NewAuthority(t, "users")
		both := nodes.Pool()
		both.AddCert(users.Cert)
		own := issue(nodes, "node", x509.Certificate{})
		middle := nodes.Intermediate("middle")
		chained := issue(middle, "node", x509.Certificate{})
		chained[0].Certificate = append(chained[0].Certificate, middle.Cert.Raw)
		padded := issue(users, "user", x509.Certificate{})
		padded[0].Certificate = append(padded[0].Certificate, users.Cert.Raw, own[0].Certificate[0])
		credentials := map[string][]tls.Certificate{
			"node":                       own,
			"node with a chain":          chained,
			"none":                       nil,
			"user":                       issue(users, "user", x509.Certificate{}),
			"user, then a node's":        padded,
			"authority of the same name": issue(needs.NewAuthority(t, "nodes"), "node", x509.Certificate{}),
			"expired":                    issue(nodes, "node", x509.Certificate{NotAfter: time.Now().Add(-time.Minute)}),
			"only for servers":           issue(nodes, "node", x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}),
		}

		trusting := func(pool *x509.CertPool, auth tls.ClientAuthType) *tls.Config {
			return &tls.Config{Certificates: own, ClientCAs: pool, ClientAuth: auth}
		}
		asking := func(outer, inner *tls.Config) *tls.Config {
			outer.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return inner, nil }
			return outer
		}
		optional := trusting(nodes.Pool(), tls.VerifyClientCertIfGiven)
		const usersName = "users.test" // all callers but nodes ask for it
		configs := map[string]*tls.Config{
			"required":         trusting(nodes.Pool(), tls.RequireAndVerifyClientCert),
			"requested":        trusting(nodes.Pool(), tls.RequestClientCert),
			"only callback":    asking(new(tls.Config), optional),
			"callback differs": asking(trusting(users.Pool(), tls.VerifyClientCertIfGiven), optional),
			"callback is nil":  asking(optional.Clone(), nil),
			"callback by name": {GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
				if hello.ServerName == usersName || !hello.Conn.RemoteAddr().(*net.TCPAddr).IP.IsLoopback() {
					return trusting(nil, tls.NoClientCert), nil
				}
				return optional, errors.Join(hello.Context().Err(), hello.SupportsCertificate(&own[0]))
			}},
			"open":          trusting(nil, tls.NoClientCert),
			"open callback": asking(new(tls.Config), trusting(nil, tls.NoClientCert)),
		}

		mounted := func(n *testNode, config *tls.Config) {
			n.options.Mount = true
			n.start()
			mount(n.t, n, config)
		}
		ways := map[string]func(n *testNode){
			"own listener": (*testNode).start,
			"before the join": func(n *testNode) {
				n.options.Init = false
				n.options.JoinLater = true
				n.start()
			},
			"host": func(n *testNode) {
				host, err := StartHost(HostOptions{Dir: n.options.Dir, Self: n.options.Self, ServeTLS: n.options.ServeTLS})
				must(n.t, err)
				n.t.Cleanup(func() { must(n.t, host.Stop()) })
			},
			"mounted":              func(n *testNode) { mounted(n, n.options.ServeTLS.Clone()) },
			"mounted beside users": func(n *testNode) { mounted(n, trusting(both, tls.VerifyClientCertIfGiven)) },
			"mounted unverified":   func(n *testNode) { mounted(n, trusting(nil, tls.RequestClientCert)) },
			"mounted without TLS":  func(n *testNode) { mounted(n, nil) },
		}
		for way, start := range ways {
			for kind, config := range configs {
				n := newNodes(t, 1)[0]
				n.options.ServeTLS = config
				start(n)
				scheme := "https://"
				if way == "mounted without TLS" {
					scheme = "http://"
				}
				for name, credential := range credentials {
					isNode := strings.HasPrefix(name, "node")
					want := strings.HasPrefix(kind, "open") || isNode && scheme == "https://"
					if way == "mounted beside users" { // that server refuses invalid certificates itself
						want = want && (isNode || name == "none" || strings.HasPrefix(name, "user"))
					}
					client := caller(t, map[bool]string{false: usersName}[isNode], credential)
					for _, route := range peerRoutes {
						if got := route.admits(t, client, scheme+n.options.Self); got != want {
							t.Errorf("%s, %s, %s, %v: admitted is %v", way, kind, name, route, got)
						}
					}
				}
			}
		}
	})
}

func TestTheLatestConfigurationAppliesToAMountedHandler(t *testing.T) {
	simulate(t, func(t *testing.T) {
		authority := needs.NewAuthority(t, "nodes")
		own := issue(authority, "node", x509.Certificate{})
		var latest atomic.Pointer[tls.Config]
		const alias = "node.test"
		n := newNodes(t, 1)[0]
		n.options.Mount = true
		n.options.ServeTLS = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			switch config := latest.Load(); {
			case hello.ServerName != alias:
				return nil, nil
			case config != nil:
				return config, nil
			}
			return nil, errBroken
		}}
		n.start()
		mount(t, n, &tls.Config{Certificates: own, ClientAuth: tls.RequestClientCert})
		for name, config := range map[string]*tls.Config{
			"valid":                 {ClientCAs: authority.Pool()},
			"an error":              nil,
			"a new authority":       {ClientCAs: needs.NewAuthority(t, "new").Pool()},
			"Time":                  {ClientCAs: authority.Pool(), Time: func() time.Time { return time.Now().AddDate(1, 0, 0) }},
			"VerifyConnection":      {ClientCAs: authority.Pool(), VerifyConnection: func(tls.ConnectionState) error { return errBroken }},
			"VerifyPeerCertificate": {ClientCAs: authority.Pool(), VerifyPeerCertificate: func([][]byte, [][]*x509.Certificate) error { return errBroken }},
		} {
			latest.Store(config)
			if got := peerRoutes[0].admits(t, caller(t, alias, own), "https://"+n.options.Self); got != (name == "valid") {
				t.Errorf("%s: admitted is %v", name, got)
			}
		}
	})
}

func TestOneTLSConfigurationServesTheProgramAndTheEngine(t *testing.T) {
	simulate(t, func(t *testing.T) {
		authority := needs.NewAuthority(t, "nodes")
		nodes := newNodes(t, 3)
		served := []string{"h2", "http/1.1"} // as a running server leaves them
		for i, n := range nodes {
			shared := &tls.Config{
				Certificates: issue(authority, "node", x509.Certificate{}),
				RootCAs:      authority.Pool(),
				ClientCAs:    authority.Pool(),
				ClientAuth:   tls.RequireAndVerifyClientCert,
			}
			n.options.ServeTLS = shared
			n.options.DialTLS = shared
			if n.options.Mount = i > 0; n.options.Mount {
				n.start()
				mount(t, n, shared)
			} else {
				shared.NextProtos = served
				n.options.GetDialTLS = func() *tls.Config { return shared }
				n.start()
			}
		}
		propose(t, nodes[0], "a")
		agree(t, nodes, 1)
		if !slices.Contains(served, "h2") {
			t.Error("the program's configuration was modified")
		}
	})
}
