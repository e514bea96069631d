//go:build integration

package main

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/server/listclient"
)

// tokenCluster is three servers under load, each with a token file of its own. Its restarts wait until
// the server is ready and appends have succeeded, so a step fails if it cuts a server off.
type tokenCluster struct {
	*steadyAppends
	dir   string
	flags []string // of commands
}

// newTokenCluster starts servers whose files have the given tokens. Clients send the token "clients".
func newTokenCluster(t *testing.T, o servers.Options, tokens string, env ...string) tokenCluster {
	needs.LongRun(t)
	t.Parallel()
	o.Dir = t.TempDir()
	o.Args = append(o.Args, "--reserve", "0")
	cluster, err := servers.New(o)
	ok(t, err)
	t.Cleanup(cluster.Close)
	c := tokenCluster{
		steadyAppends: &steadyAppends{serving: serving{cluster, t, t.Context()}, env: env},
		dir:           o.Dir,
		flags:         []string{"--token-file", tokenFile(t, "clients")},
	}
	for i := 1; i <= c.Count(); i++ {
		writeFile(t, c.file(i), tokens)
		spec := c.Spec(i, "--token-file", c.file(i))
		spec.Env = env
		_, err := c.Set.Start(spec)
		ok(t, err)
	}
	appender, err := listclient.New(listclient.Config{Servers: c.Addresses(), Token: "clients", TLS: o.TLS, GiveUp: testTimeout})
	ok(t, err)
	t.Cleanup(func() { appender.Close() })
	c.running.Go(func() { c.run(appender) })
	t.Cleanup(c.stop)
	c.flows()
	return c
}

func (c tokenCluster) file(server int) string {
	return filepath.Join(c.dir, fmt.Sprint("token-", server))
}

// round restarts one server at a time.
func (c tokenCluster) round(binary string, args ...string) {
	c.t.Helper()
	for i := 1; i <= c.Count(); i++ {
		c.restart(i, binary, append(args, "--token-file", c.file(i))...)
	}
}

// rewrite changes the token file of one server at a time. The restart of the next one makes all of them dial.
func (c tokenCluster) rewrite(tokens string) {
	c.t.Helper()
	for i := 1; i <= c.Count(); i++ {
		reloads := strings.Count(c.log(i), "reloaded certificates")
		writeFile(c.t, c.file(i), tokens)
		c.until("the reload", func() bool { return strings.Count(c.log(i), "reloaded certificates") > reloads })
		next := i%c.Count() + 1
		c.restart(next, thisProgram, "--token-file", c.file(next))
	}
}

// wantPeerStatus checks how each server answers a request to /peer with a token.
func (c tokenCluster) wantPeerStatus(token string, want int) {
	c.t.Helper()
	for i := 1; i <= c.Count(); i++ {
		r, err := http.NewRequestWithContext(c.ctx, http.MethodGet, c.URL(i, "/peer?members"), nil)
		ok(c.t, err)
		r.Header.Set("Authorization", "Bearer "+token)
		r.Close = true
		answer, err := c.Client().Do(r)
		ok(c.t, err)
		answer.Body.Close()
		if answer.StatusCode != want {
			c.t.Errorf("server %d answers the token %q with %s, want %d", i, token, answer.Status, want)
		}
	}
}

// finish checks that no value is missing, and that no server has refused the token of another.
func (c tokenCluster) finish() {
	c.t.Helper()
	c.stopAndCompare(0, c.flags...)
	for i := 1; i <= c.Count(); i++ {
		if log := c.log(i); strings.Contains(log, "wrong token") {
			c.t.Errorf("server %d has met a wrong token:\n%s", i, log)
		}
	}
}

func TestATokenIsReplacedOneServerAtATime(t *testing.T) {
	c := newTokenCluster(t, servers.Options{}, "old\nclients\n")
	c.rewrite("old\nnew\nclients\n")
	c.rewrite("new\nold\nclients\n")
	c.rewrite("new\nclients\n")
	c.wantPeerStatus("old", http.StatusUnauthorized)
	c.wantPeerStatus("new", http.StatusOK)
	c.finish()
}

func TestAnAdminTokenIsAddedOneServerAtATime(t *testing.T) {
	c := newTokenCluster(t, servers.Options{}, "clients\n")
	c.rewrite("clients\nadmin\n")
	c.rewrite("admin\nclients\n")
	admin := tokenFile(t, "admin")
	for i := 1; i <= c.Count(); i++ {
		ok(t, c.Process(i).Stop())
		writeFile(t, c.file(i), "clients\n")
		c.restart(i, thisProgram, "--token-file", c.file(i), "--admin-token-file", admin)
	}
	c.wantPeerStatus("clients", http.StatusUnauthorized)
	c.wantPeerStatus("admin", http.StatusOK)
	c.finish()
}

func TestAPeerAuthorityIsAddedOneServerAtATime(t *testing.T) {
	ca := needs.NewAuthority(t, "ca")
	cert, key := ca.Issue("server")
	o := servers.Options{Args: []string{"--tls-cert", cert, "--tls-key", key}, TLS: &tls.Config{RootCAs: ca.Pool()}}
	c := newTokenCluster(t, o, "clients\n", "SSL_CERT_FILE="+ca.Path("ca.pem")) // without --peer-ca, servers trust the system's authorities
	c.flags = append(c.flags, "--tls-ca", ca.Path("ca.pem"))
	c.wantPeerStatus("clients", http.StatusOK)
	c.round(thisProgram, "--peer-ca", ca.Path("ca.pem"))
	c.wantPeerStatus("clients", http.StatusForbidden)
	c.restart(1, thisProgram, "--token-file", c.file(1), "--peer-ca", ca.Path("ca.pem"), "--insecure")
	c.wantPeerStatus("clients", http.StatusForbidden)
	c.finish()
}

func TestInsecureIsAddedAndRemovedOneServerAtATime(t *testing.T) {
	c := newTokenCluster(t, servers.Options{}, "clients\n")
	c.round(thisProgram, "--insecure")
	c.wantPeerStatus("wrong", http.StatusOK)
	c.round(thisProgram)
	c.wantPeerStatus("wrong", http.StatusUnauthorized)
	c.finish()
}

func TestARollingUpgradeOfServersWithATokenAndBackNeedsNoInsecure(t *testing.T) {
	release := buildRelease(t, latestRelease(t))
	c := newTokenCluster(t, servers.Options{Binary: release}, "clients\n")
	c.round(thisProgram)
	c.wantPeerStatus("wrong", http.StatusUnauthorized)
	c.round(release)
	c.finish()
}

func TestServersBeyondLoopbackGetTheirFirstTokenInTwoRounds(t *testing.T) {
	needs.LongRun(t)
	needs.SkipIf(t, servers.NetworkPossible())
	t.Parallel()
	network, err := servers.NewNetwork(3)
	ok(t, err)
	t.Cleanup(network.Close)
	s := serveProcesses(t, servers.Options{Network: network}) // which makes them insecure
	appender, err := listclient.New(listclient.Config{Servers: s.Addresses(), Dial: network.DialContext, GiveUp: testTimeout})
	ok(t, err)
	defer appender.Close()
	load := &steadyAppends{serving: s}
	load.running.Go(func() { load.run(appender) })
	defer load.stop()

	admin := []string{"--admin-token-file", tokenFile(t, "admin")}
	load.restartAll(thisProgram, append(admin, "--insecure")...)
	load.restartAll(thisProgram, admin...)
	for path, body := range map[string]string{"/v1/trim": `{"before": 1}`, "/v1/members": `{"remove": 3}`} {
		if status, answer := s.post(1, path, body); status != http.StatusUnauthorized {
			t.Errorf("%s from another host: %d %s", path, status, answer)
		}
	}
	load.stop()
	if length, err := appender.Length(s.ctx); err != nil || length != load.acked.Load() {
		t.Errorf("%d appends succeeded, but the length is %d, %v", load.acked.Load(), length, err)
	}
}

func TestAWrongTokenOfAServerIsExplained(t *testing.T) {
	c := newTokenCluster(t, servers.Options{}, "clients\n")
	ok(t, c.Process(1).Stop())
	_, err := c.Set.Start(c.Spec(1, "--token-file", tokenFile(t, "other\nclients"))) // it sends only the first one
	ok(t, err)
	c.until("the cause in the status", func() bool {
		code, status, _ := call(t, "", slices.Concat([]string{"status", c.File()}, c.flags)...)
		return code == cli.ExitOK && strings.Contains(status, "Wrong token between server 2 and 1: give all servers the same token files")
	})
	c.until("the cause in the log", func() bool { return strings.Contains(c.log(1), "wrong token: give all nodes the same token files") })
	c.restart(1, thisProgram, "--token-file", c.file(1))
	c.stopAndCompare(0, c.flags...)
}
