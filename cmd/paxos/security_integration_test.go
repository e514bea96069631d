//go:build integration

package main

import (
	"bytes"
	"crypto/tls"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

func tokenFile(t *testing.T, token string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "token")
	writeFile(t, path, token+"\n")
	return path
}

func TestWithTLSAndATokenNobodyElseIsServed(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ours, theirs := needs.NewAuthority(t, "ours"), needs.NewAuthority(t, "theirs")
		cert, key := ours.Issue("server")
		token := tokenFile(t, "secret")
		s := serve(t, servers.Options{
			Args: []string{"--tls-cert", cert, "--tls-key", key, "--peer-ca", ours.Path("ours.pem"), "--token-file", token},
			TLS:  &tls.Config{RootCAs: ours.Pool()}, Token: "secret",
		})
		right := []string{"--tls-ca", ours.Path("ours.pem"), "--token-file", token}
		for n, want := range []string{"[0]\n", "[0, 1]\n", "[0, 1, 2]\n"} { // each server reaches the others
			s.says(want, append([]string{"append", s.File(), big.NewInt(int64(n)).String(), "--server", big.NewInt(int64(n + 1)).String()}, right...)...)
		}
		s.says("0\n1\n2\n", append([]string{"list", s.File()}, right...)...)
		paths := []string{"OURS", right[1], "THEIRS", theirs.Path("theirs.pem"), "TOKEN", token, "GUESS", tokenFile(t, "guess")}
		for name, c := range map[string]struct{ args, want string }{
			"no token":             {"--tls-ca OURS", "token"},
			"a wrong token":        {"--tls-ca OURS --token-file GUESS", "token"},
			"a wrong authority":    {"--tls-ca THEIRS --token-file TOKEN", "certificate"},
			"the system's":         {"--tls --token-file TOKEN", "certificate"},
			"no TLS":               {"--token-file TOKEN", ""},
			"no token, list":       {"--tls-ca OURS --list", "token"},
			"wrong authority,list": {"--tls-ca THEIRS --token-file TOKEN --list", "certificate"},
		} {
			args := []string{"append", s.File(), "9", "--timeout", "60"}
			flags, list := strings.CutSuffix(c.args, " --list")
			if list {
				args = []string{"list", s.File(), "--timeout", "2"}
			} else if c.want == "certificate" { // no server can be reached, so the command runs until its timeout
				args[4] = "2"
			}
			code, stdout, stderr := call(t, "", append(args, arguments(flags, paths...)...)...)
			if code != cli.ExitFailed || stdout != "" || !strings.Contains(stderr, c.want) {
				t.Errorf("%s: exit code %d, stdout %q, stderr %q; want 1 and %q", name, code, stdout, stderr, c.want)
			}
		}
		s.says("0\n1\n2\n", append([]string{"list", s.File()}, right...)...)
		s.peersOnly(ours, theirs)
	})
}

func TestWithPublicReadsOnlyChangesNeedTheToken(t *testing.T) {
	simulate(t, func(t *testing.T) {
		token := tokenFile(t, "secret")
		s := serve(t, servers.Options{Count: 1, Args: []string{"--token-file", token, "--public-reads"}, Token: "secret"})
		s.says("[7]\n", "append", s.File(), "7", "--token-file", token)
		failsWith(t, cli.ExitFailed, []string{"append", s.File(), "8"}, "token")
		s.says("7\n", "list", s.File())
		failsWith(t, cli.ExitUsage, []string{"start-servers", s.File(), "--public-reads"}, "requires --token-file")
	})
}

// peersOnly checks which clients are accepted at the endpoint for peers.
func (s serving) peersOnly(ours, theirs *needs.Authority) {
	s.t.Helper()
	peer := func(name string, a *needs.Authority) (int, error) {
		config := &tls.Config{RootCAs: ours.Pool()}
		if a != nil {
			cert, key := a.Issue("peer")
			pair, err := tls.LoadX509KeyPair(cert, key)
			ok(s.t, err)
			// The certificate is sent even if the server announces that it will not accept it.
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
		}
		transport := &http.Transport{TLSClientConfig: config, DialContext: s.dialer()}
		defer transport.CloseIdleConnections()
		answer, err := (&http.Client{Transport: transport}).Get(s.URL(1, "/peer"))
		if err != nil {
			return 0, err
		}
		return answer.StatusCode, answer.Body.Close()
	}
	if status, err := peer("nobody", nil); err != nil || status != http.StatusForbidden {
		s.t.Errorf("a peer without a certificate: %d, %v", status, err)
	}
	if status, err := peer("an outsider", theirs); err == nil {
		s.t.Errorf("a peer with an unknown certificate: %d", status)
	}
	if status, err := peer("one of us", ours); err != nil || status != http.StatusUpgradeRequired {
		s.t.Errorf("a peer with our certificate: %d, %v; want a request to upgrade", status, err)
	}
}

func TestAServerWithAStrangeCertificateDoesNotTakePart(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ours, theirs := needs.NewAuthority(t, "ours"), needs.NewAuthority(t, "theirs")
		cert, key := ours.Issue("server")
		secured := func(cert, key string, a *needs.Authority) []string {
			return []string{"--tls-cert", cert, "--tls-key", key, "--peer-ca", a.Path(a.Cert.Subject.CommonName + ".pem")}
		}
		s := serve(t, servers.Options{Args: secured(cert, key, ours), TLS: &tls.Config{RootCAs: ours.Pool()}})
		s.Process(3).Kill()
		cert, key = theirs.Issue("server")
		ok(t, s.Start(3, secured(cert, key, theirs)...)) // the last value of a flag counts
		ok(t, s.Wait(s.ctx, "server 3 to be refused", func() bool {
			log, err := os.ReadFile(s.LogPath(3))
			return err == nil && bytes.Contains(log, []byte("a peer is not connected"))
		}))
		s.led()
		s.Process(2).Kill()
		code, _, stderr := call(t, "", "append", s.File(), "1", "--server", "1", "--timeout", "1", "--tls-ca", ours.Path("ours.pem"))
		if code != cli.ExitFailed {
			t.Errorf("server 1 found a majority with a refused server: exit code %d, %s", code, stderr)
		}
		ok(t, s.Start(2))
		s.led()
		if got := s.paxos("append", s.File(), "2", "--server", "1", "--tls-ca", ours.Path("ours.pem"), "--quiet"); got != "0\n" && got != "1\n" {
			t.Errorf("with server 2 again: %q", got)
		}
	})
}
