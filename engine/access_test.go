package engine

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/sys/httpx"
	"paxos/internal/sys/platform"
)

// outside is an address beyond loopback in the simulated network.
const outside = "192.0.2.1:5000"

func TestANodeBeyondLoopbackNeedsASecret(t *testing.T) {
	t.Parallel()
	returning := func(config *tls.Config, err error) *tls.Config {
		return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			_ = hello.Conn.LocalAddr().(*net.TCPAddr) // programs rely on the type
			return config, err
		}}
	}
	authorities := &tls.Config{ClientCAs: x509.NewCertPool()}
	secrets := map[string]struct {
		Options
		suffices bool
	}{
		"nothing":             {},
		"TLS alone":           {Options: Options{ServeTLS: new(tls.Config)}},
		"an open callback":    {Options: Options{ServeTLS: returning(new(tls.Config), nil)}},
		"a token":             {Options{Token: "secret\n"}, true},
		"Insecure":            {Options{Insecure: true}, true},
		"ClientCAs":           {Options{ServeTLS: authorities}, true},
		"a closed callback":   {Options{ServeTLS: returning(authorities, nil)}, true},
		"a refusing callback": {Options{ServeTLS: returning(nil, errBroken)}, true},
	}
	const local = "127.0.0.1:5000"
	for _, place := range []struct {
		self, listener string
		mount, exposed bool
	}{
		{self: local},
		{self: "localhost:5000", mount: true},
		{self: outside, listener: local},
		{self: outside, listener: local, mount: true},
		{self: outside, exposed: true},
		{self: "192.0.2.1:0", exposed: true},
		{self: "n1:5000", exposed: true},
		{self: "n1:5000", mount: true, exposed: true},
		{self: local, listener: "0.0.0.0:5000", exposed: true},
		{self: local, listener: "[::]:5000", mount: true, exposed: true},
	} {
		for name, secret := range secrets {
			for _, hosted := range []bool{false, true} {
				if hosted && (place.mount || strings.HasSuffix(place.self, ":0")) {
					continue
				}
				testbed.Test(t, func(t *testing.T) {
					o := secret.Options
					o.Dir = t.TempDir() + "/store"
					o.Self = place.self
					o.Mount = place.mount
					if place.listener != "" {
						o.Listener = listen(t, place.listener)
					}
					err := startAndStop(t, o, hosted)
					refuse := place.exposed && !secret.suffices
					if errors.Is(err, platform.ErrExposed) != refuse || !refuse && err != nil {
						t.Errorf("%+v with %s, on a host: %t: %v", place, name, hosted, err)
					}
					if _, missing := os.Stat(o.Dir); refuse && !errors.Is(missing, fs.ErrNotExist) {
						t.Errorf("%+v: the refusal has made the folder", place)
					}
				})
			}
		}
	}
}

// startAndStop starts and stops a cluster of one, which may be the group of a host.
func startAndStop(t *testing.T, o Options, hosted bool) error {
	if !hosted {
		o.Init = true
		e, err := Start(patient(t), o)
		if err != nil {
			return err
		}
		return e.Stop()
	}
	host, err := StartHost(HostOptions{Dir: o.Dir, Self: o.Self, Listener: o.Listener, Token: o.Token, Insecure: o.Insecure, ServeTLS: o.ServeTLS})
	if err != nil {
		return err
	}
	_, err = host.Start(patient(t), "group", &registers{}, Options{Init: true})
	return errors.Join(err, host.Stop())
}

func TestAnInvalidTokenIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T) {
		for _, token := range []string{"\n", "a phrase", "one\ntwo words", "schlüssel"} {
			n := newNodes(t, 1)[0]
			n.options.Token = token
			if err := n.tryStart(); err == nil || !strings.Contains(err.Error(), "Options.Token") {
				t.Errorf("%q: %v", token, err)
			}
		}
	})
}

// status returns the status of the answer to a request with tokens.
func (r peerRoute) status(t *testing.T, address string, tokens ...string) int {
	request, err := http.NewRequestWithContext(patient(t), http.MethodGet, "http://"+address+PeerPath+r.query, nil)
	must(t, err)
	request.Header.Set(r.header, r.value)
	httpx.SendToken(request.Header, tokens)
	response, err := caller(t, "", nil).RoundTrip(request)
	must(t, err)
	defer response.Body.Close()
	return response.StatusCode
}

func TestEachPeerRouteNeedsTheToken(t *testing.T) {
	simulate(t, func(t *testing.T) {
		for way, start := range map[string]func(n *testNode){
			"own listener": (*testNode).start,
			"before the join": func(n *testNode) {
				n.options.Init = false
				n.options.JoinLater = true
				n.start()
			},
			"mounted": func(n *testNode) {
				n.options.Mount = true
				n.start()
				mount(t, n, nil)
			},
			"host": func(n *testNode) {
				host, err := StartHost(HostOptions{Dir: n.options.Dir, Self: n.options.Self, Token: n.options.Token, Insecure: n.options.Insecure})
				must(t, err)
				t.Cleanup(func() { must(t, host.Stop()) })
			},
		} {
			for _, insecure := range []bool{false, true} {
				n := newNodes(t, 1)[0]
				n.options.Token = "old\r\nnew\r\n"
				n.options.Insecure = insecure
				start(n)
				for sent, right := range map[string]bool{"": false, "wrong": false, "ol olde": false, "old": true, "new": true, "wrong new": true} {
					for _, route := range peerRoutes {
						got := route.status(t, n.options.Self, strings.Fields(sent)...)
						if (got != http.StatusUnauthorized) != (right || insecure) {
							t.Errorf("%s, insecure: %t, %v with %q: status %d", way, insecure, route, sent, got)
						}
					}
				}
			}
		}
	})
}

func TestInsecureKeepsTheCheckOfCertificates(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		n.options.Mount = true
		n.options.Insecure = true
		n.options.ServeTLS = &tls.Config{ClientCAs: x509.NewCertPool()}
		n.start()
		mount(t, n, nil)
		for _, route := range peerRoutes {
			if got := route.status(t, n.options.Self); got != http.StatusForbidden {
				t.Errorf("%v: status %d", route, got)
			}
		}
	})
}

// Start sees neither the address of the program's server, nor later results of GetTokens.
func TestANodeWithoutASecretRefusesRequestsFromBeyondLoopback(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var tokens atomic.Pointer[[]string]
		tokens.Store(&[]string{"secret"})
		n := newNodes(t, 1)[0]
		n.options.Mount = true
		n.options.GetTokens = func() (send, accept []string) { return *tokens.Load(), *tokens.Load() }
		n.start()
		serve(t, outside, &http.Server{Handler: n.PeerHandler()})
		members := peerRoutes[1]
		if got := members.status(t, outside, "secret"); got != http.StatusOK {
			t.Errorf("with a token: status %d", got)
		}
		tokens.Store(new([]string))
		if got := members.status(t, outside, "secret"); got != http.StatusForbidden {
			t.Errorf("without one: status %d", got)
		}
	})
}

// wrongTokens returns the peers that a node names for a wrong token, once all have dialled again.
func wrongTokens(n *testNode) (peers []string) {
	time.Sleep(3 * time.Second)
	for _, p := range n.Peers() {
		if p.WrongToken {
			peers = append(peers, p.Address)
		}
	}
	return peers
}

func TestAPeerWithAnotherTokenIsNamed(t *testing.T) {
	// Either direction of a link may be the one that fails.
	for name, third := range map[string]struct{ send, accept []string }{
		"sends none":      {},
		"sends another":   {send: []string{"other"}, accept: []string{"secret"}},
		"accepts another": {send: []string{"secret"}, accept: []string{"other"}},
	} {
		t.Run(name, simulated(func(t *testing.T) {
			nodes := newNodes(t, 3)
			for _, n := range nodes {
				n.options.Token = "secret"
			}
			nodes[2].options.GetTokens = func() (send, accept []string) { return third.send, third.accept }
			startAll(nodes)
			propose(t, nodes[0], "a=1")
			if got := wrongTokens(nodes[0]); !slices.Equal(got, []string{nodes[2].options.Self}) {
				t.Errorf("node 1 names %v", got)
			}
			if got := wrongTokens(nodes[2]); len(got) != 2 {
				t.Errorf("node 3 names %v", got)
			}

			nodes[2].stop()
			if got := wrongTokens(nodes[0]); got != nil {
				t.Errorf("while node 3 is down, node 1 names %v", got)
			}
			nodes[2].options.GetTokens = nil
			nodes[2].start()
			agree(t, nodes, 1)
			peerRoute{"", "Paxos-Sender", "3"}.status(t, nodes[0].options.Self, "wrong") // any host can send that
			if got := wrongTokens(nodes[0]); got != nil {
				t.Errorf("with the right token, node 1 names %v", got)
			}
		}))
	}
}

func TestARefusedTokenIsLoggedAlthoughThePeerWasDownBefore(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 2)
		var log strings.Builder
		nodes[0].options.Logger = slog.New(slog.NewTextHandler(&log, nil))
		nodes[0].start()
		time.Sleep(3 * time.Second)
		nodes[1].options.Token = "secret"
		nodes[1].start()
		time.Sleep(3 * time.Second)
		stopAll(nodes)
		if strings.Count(log.String(), "wrong token") != 1 {
			t.Errorf("the log is: %s", &log)
		}
	})
}

func TestOnlyANodeWithTheTokenJoins(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 2)
		first, added := nodes[0], nodes[1]
		first.options.Peers = nil
		first.options.Token = "secret"
		first.start()
		must(t, first.AddMember(patient(t), added.options.Self))
		added.options.Init = false
		added.options.Join = true
		var log strings.Builder
		added.options.Logger = slog.New(slog.NewTextHandler(&log, nil))
		if err := added.tryStart(); !errors.Is(err, httpx.ErrPeerToken) || !strings.Contains(log.String(), "wrong token") {
			t.Fatalf("without the token: %v; log: %s", err, &log)
		}
		added.options.Logger = nil
		added.options.Token = "secret"
		added.start()
		propose(t, added, "a=1")
	})
}

func TestARebuildWithAWrongTokenSuggestsNoRepair(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		for _, n := range nodes[:2] {
			n.options.Token = "secret"
			n.start()
		}
		var log strings.Builder
		o := nodes[2].options
		o.Init = false
		o.AutoRebuild = true
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := Start(ctx, o); err == nil || !strings.Contains(log.String(), "wrong token") || strings.Contains(log.String(), "new-cluster") {
			t.Errorf("%v; log: %s", err, &log)
		}
	})
}

func TestATokenFollowsNoRedirect(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 2)
		serve(t, nodes[0].options.Self, &http.Server{Handler: http.RedirectHandler("http://"+outside+PeerPath, http.StatusFound)})
		serve(t, outside, &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("a request with %v", r.Header) })})
		n := nodes[1]
		n.options.Init = false
		n.options.Join = true
		n.options.Token = "secret"
		if err := n.tryStart(); !errors.Is(err, ErrUnreachable) {
			t.Error(err)
		}
	})
}

func TestTheGroupsOfAHostUseItsToken(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var hosts []*Host
		for _, address := range []string{outside, "192.0.2.2:5000", "192.0.2.3:5000"} {
			host, err := StartHost(HostOptions{Dir: t.TempDir(), Self: address, Token: "secret"})
			must(t, err)
			t.Cleanup(func() { must(t, host.Stop()) })
			hosts = append(hosts, host)
		}
		nodes := startGroup(t, hosts[:2], "group")
		must(t, nodes[0].AddMember(patient(t), hosts[2].options.Self))
		added, err := hosts[2].Start(patient(t), "group", &registers{}, Options{Peers: addressesOf(hosts), Join: true})
		must(t, err)
		_, err = added.Propose(patient(t), []byte("a=1"))
		must(t, err)

		for _, own := range []Options{{Token: "other"}, {Insecure: true}, {GetTokens: func() (send, accept []string) { return nil, nil }}} {
			own.Init = true
			if _, err := hosts[0].Start(patient(t), "other", &registers{}, own); !errors.As(err, new(optionsError)) {
				t.Errorf("a group with a protection of its own: %v", err)
			}
		}
	})
}
