//go:build integration

package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/server/listclient"
)

// behindNginx starts nginx with the configuration in the manual, for servers with TLS, and returns its URL.
func (s serving) behindNginx() string {
	site := regexp.MustCompile("(?m)^upstream[^`]*").FindString(readFile(s.t, "../../docs/servers/proxies.md"))
	site = strings.NewReplacer("n1:5000", s.Address(1), "n2:5000", s.Address(2), "n3:5000", s.Address(3), "http://", "https://").Replace(site)
	return "http://" + needs.Nginx(s.t, site) + "/paxos"
}

func TestTheManualsNginxPassesTheLargestBatch(t *testing.T) {
	ca := needs.NewAuthority(t, "ca")
	cert, key := ca.Issue("server")
	s := serveProcesses(t, servers.Options{Args: []string{"--tls-cert", cert, "--tls-key", key, "--peer-ca", ca.Path("ca.pem")}, TLS: &tls.Config{RootCAs: ca.Pool()}})
	url := s.behindNginx() + "/v1/values?lenient=true"
	batch := strings.Repeat(strings.Repeat(" ", 1<<20-2)+"1\n", 12)
	client := http.Client{Transport: new(http.Transport), Timeout: testTimeout}
	defer client.CloseIdleConnections()
	answer, err := client.Post(url, "application/x-ndjson", strings.NewReader(batch))
	ok(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	ok(t, err)
	contains(t, string(text), `"count": 12,`)
}

// behindBalancer starts a balancer of connections, and returns its address. Like a Service of
// Kubernetes, it learns of a stop only from /readyz, and does not try a second server.
func (s serving) behindBalancer() string {
	const checkEvery = 50 * time.Millisecond
	var ready atomic.Pointer[[]string]
	ready.Store(new(s.Addresses()))
	go func() {
		for ; s.ctx.Err() == nil; time.Sleep(checkEvery) {
			var found []string
			for i := 1; i <= s.Count(); i++ {
				if s.Ready(s.ctx, i) {
					found = append(found, s.Address(i))
				}
			}
			if len(found) > 0 { // one check during a change of the leader does not remove all servers
				ready.Store(&found)
			}
		}
	}()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	ok(s.t, err)
	s.t.Cleanup(func() { ln.Close() })
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		to.Close()
	}
	go func() {
		for turn := 0; ; turn++ {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			targets := *ready.Load()
			server, err := net.Dial("tcp", targets[turn%len(targets)])
			if err != nil {
				client.Close()
				continue
			}
			go forward(server, client)
			go forward(client, server)
		}
	}()
	return ln.Addr().String()
}

// plainLoad appends values with clients that never repeat a request.
type plainLoad struct {
	client   *http.Client
	appended atomic.Uint64

	mu    sync.RWMutex // held for reading during a request
	token string
}

func (l *plainLoad) appendOne(url string) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	r, err := http.NewRequest(http.MethodPost, url+"/v1/list?timeout=60s", strings.NewReader(`{"value": 7}`))
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+l.token)
	answer, err := l.client.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if text, err := io.ReadAll(answer.Body); err != nil || answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %s, %v", url, answer.Status, text, err)
	}
	l.appended.Add(1)
	return nil
}

// useToken returns when no request has the previous token.
func (l *plainLoad) useToken(token string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.token = token
}

// start appends through each URL until stop is called. A failed request fails the test.
func (l *plainLoad) start(t *testing.T, urls ...string) (stop func()) {
	const clientsPerURL, pause = 4, 10 * time.Millisecond
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for i := range clientsPerURL * len(urls) {
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(pause) {
				if err := l.appendOne(urls[i%len(urls)]); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

func TestRestartsAndRotationsFailNoRequest(t *testing.T) {
	t.Parallel()
	before, after := needs.NewAuthority(t, "ca"), needs.NewAuthority(t, "next")
	cert, key := before.Issue("server")
	nextCert, nextKey := after.Issue("server")
	tokens, authorities := tokenFile(t, "old"), before.Path("ca.pem")
	trust := &tls.Config{RootCAs: before.Pool()}
	trust.RootCAs.AddCert(after.Cert)
	s := serveProcesses(t, servers.Options{
		Args: []string{"--tls-cert", cert, "--tls-key", key, "--peer-ca", authorities, "--token-file", tokens, "--drain", "1500ms"},
		TLS:  trust, Token: "old",
	})
	balancer := s.behindBalancer()
	load := plainLoad{client: &http.Client{Transport: &http.Transport{TLSClientConfig: trust.Clone()}, Timeout: testTimeout}, token: "old"}
	stopLoad := load.start(t, s.behindNginx(), "https://"+balancer)
	defer stopLoad()
	awaitReloads := func(count int) {
		for i := 1; i <= s.Count(); i++ {
			s.until("a reload without a signal", func() bool { return strings.Count(s.log(i), "reloaded certificates") >= count })
		}
	}

	writeFile(t, tokens, "old\nnew\n")
	writeFile(t, authorities, readFile(t, authorities)+readFile(t, after.Path("next.pem")))
	awaitReloads(1)
	s.paxos("list", s.File(), "--tls-ca", authorities, "--token-file", tokens)
	load.useToken("new")
	writeFile(t, tokens, "new\n")
	ok(t, os.Rename(nextCert, cert))
	ok(t, os.Rename(nextKey, key))
	awaitReloads(2)
	ends(t, cli.ExitFailed, "unauthorized", "list", s.File(), "--tls-ca", after.Path("next.pem"), "--token-file", tokenFile(t, "old"), "--timeout", "60")

	c, err := listclient.New(listclient.Config{Servers: []string{balancer}, Token: "new", TLS: &tls.Config{RootCAs: after.Pool()}})
	ok(t, err)
	defer c.Close()
	var watched atomic.Uint64
	go func() {
		for _, err := range c.Watch(s.ctx, 0) {
			if err == nil {
				watched.Add(1)
			}
		}
	}()
	for i := 1; i <= s.Count(); i++ {
		ok(t, s.Process(i).Stop())
		ok(t, s.Start(i))
		appended := load.appended.Load()
		s.until("the server, and further appends", func() bool { return t.Failed() || s.Ready(s.ctx, i) && load.appended.Load() > appended })
	}

	stopLoad()
	length, err := c.Length(s.ctx)
	if err != nil || length != load.appended.Load() {
		t.Fatalf("%d appends succeeded, but the length is %d, %v", load.appended.Load(), length, err)
	}
	s.until("the watch to get every value", func() bool { return watched.Load() == length })
}
