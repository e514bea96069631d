//go:build integration

package main

import (
	"crypto/tls"
	"fmt"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

func TestWithoutAMajorityTheSilentServersAreNamed(t *testing.T) {
	needs.LongRun(t)
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		s.paxos("append", s.File(), "1")
		s.Process(2).Kill()
		s.Process(3).Kill()
		want := fmt.Sprintf("no majority: 2 (%s) and 3 (%s) do not answer", s.Address(2), s.Address(3))
		s.until("server 1 to miss them", func() bool {
			_, _, stderr := call(t, "", "list", s.File(), "--server", "1", "--timeout", "0.5")
			return strings.Contains(stderr, want)
		})
		failsWith(t, cli.ExitFailed, []string{"status", s.File(), "--timeout", "180"}, want)

		file := filepath.Join(t.TempDir(), "servers")
		writeFile(t, file, strings.Replace(readFile(t, s.File()), s.Address(1), s.impatient(1, nil), 1))
		for _, args := range []string{
			"append FILE 2", "append FILE 2 --quiet", "append FILE 2 --string", "append FILE 2 --server 1", "list FILE",
			"leader transfer FILE", "member list FILE", "member remove FILE 3",
		} {
			failsWith(t, cli.ExitFailed, arguments(args+" --timeout 3", "FILE", file), want)
		}
	})
}

// impatient returns the address of a proxy that asks a server not to wait for the others. It
// closes each connection, because the reader of an idle one would stop a simulated clock.
// It serves TLS unless config is nil.
func (s serving) impatient(server int, config *tls.Config) string {
	target, err := url.Parse(s.URL(server, ""))
	ok(s.t, err)
	proxy := newHTTPServer(s.t, &httputil.ReverseProxy{Transport: s.Client().Transport, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Header.Set("Timeout", "1ms")
		query := r.Out.URL.Query()
		query.Del("timeout") // it overrides the header
		r.Out.URL.RawQuery = query.Encode()
	}})
	proxy.Config.SetKeepAlivesEnabled(false)
	if config != nil {
		proxy.Listener = tls.NewListener(proxy.Listener, config)
	}
	proxy.Start()
	return proxy.Listener.Addr().String()
}

func TestAServerThatRefusesATokenAnswers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1, Args: []string{"--token-file", tokenFile(t, "right")}, Token: "right"})
		code, _, stderr := call(t, "", "status", s.File(), "--token-file", tokenFile(t, "wrong"))
		if code != cli.ExitFailed || strings.Contains(stderr, "not answer") {
			t.Errorf("exit code %d, stderr %q; want 1, and not that it does not answer", code, stderr)
		}
	})
}
